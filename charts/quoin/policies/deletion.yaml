# Admission policies for spec.deletionProtection, spec.finalBackup and the import of an EtcdCluster.
# The chart installs them with the definitions. Like those, they stay after `helm uninstall`.
# matchConstraints repeats the API server's defaults. Without them, a server-side apply by a second tool conflicts.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: cluster-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [quoin.dev], apiVersions: ["*"], operations: [DELETE], resources: [etcdclusters], scope: "*"}
  variables:
    # A namespace that is being deleted loses its volumes anyway. A refusal would only block it.
    - name: isTooLate
      expression: has(oldObject.metadata.deletionTimestamp) || namespaceObject.status.phase == 'Terminating'
  validations:
    - expression: variables.isTooLate || !oldObject.spec.?deletionProtection.orValue(false)
      reason: Forbidden
      messageExpression: >-
        'set spec.deletionProtection to false first: EtcdCluster ' + oldObject.metadata.name + ' is protected from deletion'
    - expression: >-
        variables.isTooLate || !has(oldObject.spec.finalBackup) ||
        dyn(request.options).?propagationPolicy.orValue('') != 'Foreground'
      reason: Forbidden
      messageExpression: >-
        'delete EtcdCluster ' + oldObject.metadata.name + ' in the background (--cascade=background), or remove ' +
        'spec.finalBackup: a foreground deletion stops the members before the final backup'
    - expression: >-
        variables.isTooLate || !('quoin.dev/import' in oldObject.metadata.?finalizers.orValue([])) ||
        dyn(request.options).?propagationPolicy.orValue('') != 'Foreground'
      reason: Forbidden
      messageExpression: >-
        'delete EtcdCluster ' + oldObject.metadata.name + ' in the background (--cascade=background): ' +
        'a foreground deletion stops its members before they have left the old cluster'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: cluster-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: cluster-deletion.quoin.dev
  validationActions: [Deny]
---
# The next two policies run once for each EtcdCluster in the namespace that is to be deleted.
# They ignore failures, so that namespaces can be deleted while the definition is not installed.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: namespace-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: quoin.dev/v1alpha1, kind: EtcdCluster}
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [namespaces], scope: "*"}
  validations:
    - expression: >-
        has(oldObject.metadata.deletionTimestamp) || has(params.metadata.deletionTimestamp) ||
        !params.spec.?deletionProtection.orValue(false)
      reason: Forbidden
      messageExpression: >-
        'set spec.deletionProtection to false first: EtcdCluster ' + params.metadata.name + ' in this namespace is protected from deletion'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: namespace-deletion.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: namespace-deletion.quoin.dev
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Deny]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: namespace-final-backup.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  failurePolicy: Ignore
  paramKind: {apiVersion: quoin.dev/v1alpha1, kind: EtcdCluster}
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [DELETE], resources: [namespaces], scope: "*"}
  validations:
    - expression: has(oldObject.metadata.deletionTimestamp) || !has(params.spec.finalBackup)
      messageExpression: >-
        'EtcdCluster ' + params.metadata.name + ' gets no final backup: no Job can start in a namespace that is being deleted'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: namespace-final-backup.quoin.dev
  annotations: {helm.sh/resource-policy: keep}
spec:
  policyName: namespace-final-backup.quoin.dev
  paramRef: {selector: {}, parameterNotFoundAction: Allow}
  validationActions: [Warn]
