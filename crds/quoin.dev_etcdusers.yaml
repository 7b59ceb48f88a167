# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdusers.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdUser
    listKind: EtcdUserList
    plural: etcdusers
    singular: etcduser
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Roles, type: string, jsonPath: .spec.roles}
        - {name: Secret, type: string, jsonPath: .status.secretName}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[0].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[0].message'}
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            A user of an EtcdCluster, and a Secret with which an application connects as that user. If the user exists
            already, the operator takes it over.
          required: [spec]
          x-kubernetes-validations:
            - rule: "(has(self.spec.name) ? self.spec.name : self.metadata.name) != 'root'"
              message: "choose another name than root: the operator uses that user. To give a user all rights, put root into spec.roles"
            - rule: self.metadata.name.size() <= 64
              message: "shorten metadata.name to at most 64 characters: a certificate's common name cannot be longer"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [clusterRef]
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef
                  message: "create a new EtcdUser instead: clusterRef cannot change"
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: "create a new EtcdUser instead: etcd cannot rename a user"
                - rule: has(self.secretName) == has(oldSelf.secretName) && (!has(self.secretName) || self.secretName == oldSelf.secretName)
                  message: "create a new EtcdUser instead: secretName cannot change, because the old Secret would stay valid"
                - rule: (self.authentication.type == 'Password') == (oldSelf.authentication.type == 'Password')
                  message: "create a new EtcdUser instead: etcd cannot add a password to a user or remove it"
              properties:
                clusterRef:
                  description: The EtcdCluster in this namespace.
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, minLength: 1, maxLength: 40, pattern: '^[a-z0-9][-a-z0-9.]*$'}
                name:
                  description: The user's name in the cluster, and the common name of its certificate. The default is metadata.name.
                  type: string
                  minLength: 1
                  maxLength: 64
                  pattern: '^[^\x00-\x1f\x7f]+$'
                authentication:
                  description: How the user proves its identity.
                  type: object
                  default: {}
                  x-kubernetes-validations:
                    - rule: "!has(self.passwordSecretRef) || self.type == 'Password'"
                      message: "set authentication.type to Password, or remove passwordSecretRef"
                  properties:
                    type:
                      description: >-
                        With Certificate, the cluster's issuer signs a certificate for the user. With ExternalCertificate, the
                        application has its own certificate with the user's name. With Password, the user logs in with a password.
                      type: string
                      enum: [Certificate, ExternalCertificate, Password]
                      default: Certificate
                    passwordSecretRef:
                      description: A Secret in this namespace with the password, of at most 72 bytes. If omitted, the operator generates a password.
                      type: object
                      required: [name]
                      properties:
                        name: {type: string, minLength: 1, maxLength: 253, pattern: '^[a-z0-9][-a-z0-9.]*$'}
                        key: {type: string, minLength: 1, maxLength: 253, description: "The default is password."}
                roles:
                  description: The names of all its roles in the cluster. The operator revokes any others. The role root is built in.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: set
                  items: {type: string, minLength: 1, maxLength: 253}
                secretName:
                  description: The Secret that the operator writes for applications. The default is `<metadata.name>-credentials`.
                  type: string
                  minLength: 1
                  maxLength: 200
                  pattern: '^[a-z0-9][-a-z0-9.]*$'
                secretTemplate:
                  description: Labels and annotations for the user's Secret, for example to have it copied to other namespaces.
                  type: object
                  properties:
                    labels:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 63, pattern: '^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$'}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/') || k in ['app.kubernetes.io/name', 'app.kubernetes.io/instance', 'app.kubernetes.io/managed-by'])"
                          message: "choose labels outside quoin.dev/, and other than app.kubernetes.io/name, instance and managed-by: the operator sets those"
                        - rule: self.all(k, k.size() <= 317 && !format.qualifiedName().validate(k).hasValue())
                          message: "write each key as Kubernetes requires, such as example.com/name"
                    annotations:
                      type: object
                      maxProperties: 32
                      additionalProperties: {type: string, maxLength: 4096}
                      x-kubernetes-validations:
                        - rule: "!self.exists(k, k.startsWith('quoin.dev/'))"
                          message: "choose annotations outside quoin.dev/: the operator sets those"
                        - rule: self.all(k, k.size() <= 317 && !format.qualifiedName().validate(k).hasValue())
                          message: "write each key as Kubernetes requires, such as example.com/name"
                deletionPolicy:
                  description: Whether deleting this object deletes the user in the cluster. The default is Delete.
                  type: string
                  enum: [Delete, Retain]
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
                secretName: {type: string, description: "The Secret to mount. It is set once the Secret exists."}
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string, maxLength: 316}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string, minLength: 1, maxLength: 1024}
                      message: {type: string, maxLength: 32768}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
