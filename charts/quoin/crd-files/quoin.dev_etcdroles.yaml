# Edit this definition only in crds/, then run `bash manifests/build.sh` to update its copies and its types.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdroles.quoin.dev
  annotations:
    # Helm must keep the definition on uninstall. Deleting it would delete every object of this kind.
    helm.sh/resource-policy: keep
spec:
  group: quoin.dev
  scope: Namespaced
  names:
    kind: EtcdRole
    listKind: EtcdRoleList
    plural: etcdroles
    singular: etcdrole
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterRef.name}
        - {name: Ready, type: string, jsonPath: '.status.conditions[?(@.type=="Ready")].status'}
        - {name: Reason, type: string, jsonPath: '.status.conditions[0].reason'}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: '.status.conditions[0].message'}
      schema:
        openAPIV3Schema:
          type: object
          description: >-
            A role of an EtcdCluster, with its permissions on keys. If the role exists already, the operator takes it over.
          required: [spec]
          x-kubernetes-validations:
            - rule: "(has(self.spec.name) ? self.spec.name : self.metadata.name) != 'root'"
              message: "choose another name than root: that role is built in"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              type: object
              required: [clusterRef]
              x-kubernetes-validations:
                - rule: self.clusterRef == oldSelf.clusterRef
                  message: "create a new EtcdRole instead: clusterRef cannot change"
                - rule: has(self.name) == has(oldSelf.name) && (!has(self.name) || self.name == oldSelf.name)
                  message: "create a new EtcdRole instead: etcd cannot rename a role"
              properties:
                clusterRef:
                  description: The EtcdCluster in this namespace.
                  type: object
                  required: [name]
                  properties:
                    name: {type: string, minLength: 1, maxLength: 40, pattern: '^[a-z0-9][-a-z0-9.]*$'}
                name:
                  description: The role's name in the cluster. The default is metadata.name.
                  type: string
                  minLength: 1
                  maxLength: 253
                  pattern: '^[^\x00-\x1f\x7f]+$'
                permissions:
                  description: All permissions of the role. The operator revokes any others.
                  type: array
                  maxItems: 128
                  items:
                    type: object
                    required: [access]
                    x-kubernetes-validations:
                      - rule: "[has(self.key), has(self.prefix), has(self.range)].exists_one(given, given)"
                        message: "give each permission exactly one of key, prefix and range"
                    properties:
                      access: {type: string, enum: [Read, Write, ReadWrite], description: "Read also allows watches. Write also allows deletes."}
                      key: {type: string, minLength: 1, maxLength: 1024, description: "One key."}
                      prefix: {type: string, maxLength: 1024, description: "All keys that start with this text. The empty prefix covers all keys."}
                      range:
                        description: The keys from one key up to another, in the order of their bytes.
                        type: object
                        required: [from]
                        x-kubernetes-validations:
                          - rule: "!has(self.to) || self.from < self.to"
                            message: "set range.to to a key after range.from, or omit it for a range without an end"
                        properties:
                          from: {type: string, minLength: 1, maxLength: 1024, description: "The first key."}
                          to: {type: string, minLength: 1, maxLength: 1024, description: "The first key after the range. If omitted, the range has no end."}
                deletionPolicy:
                  description: Whether deleting this object deletes the role in the cluster. The default is Delete.
                  type: string
                  enum: [Delete, Retain]
            status:
              type: object
              # Without this default, kstatus reports a new object as current before the operator has seen it.
              default: {observedGeneration: -1}
              properties:
                observedGeneration: {type: integer, format: int64}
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
