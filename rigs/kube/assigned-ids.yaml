# Treats ids as OpenShift's restricted-v2 does, in namespaces with the label below: a pod without ids
# gets those of the namespace, and a pod with other ids is refused.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: assigned-ids}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {test.quoin.dev/assigned-ids: "true"}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  failurePolicy: Fail
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{op: "add", path: "/spec/securityContext/runAsUser",
                     value: object.spec.securityContext.?runAsUser.orValue(1000680000)},
           JSONPatch{op: "add", path: "/spec/securityContext/fsGroup",
                     value: object.spec.securityContext.?fsGroup.orValue(1000680000)}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: assigned-ids}
spec: {policyName: assigned-ids}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: assigned-ids}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels: {test.quoin.dev/assigned-ids: "true"}
    resourceRules:
      - {apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}
  failurePolicy: Fail
  validations:
    - message: the ids are outside the range of this namespace
      reason: Forbidden
      expression: >-
        object.spec.securityContext.fsGroup == 1000680000 &&
        object.spec.containers.all(c,
          c.?securityContext.?runAsUser.orValue(object.spec.securityContext.runAsUser) == 1000680000)
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: assigned-ids}
spec: {policyName: assigned-ids, validationActions: [Deny]}
