# Changes the objects of the cluster "bent", as a company's policies might.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: overrides}
spec:
  matchConstraints:
    objectSelector:
      matchLabels: {quoin.dev/cluster: bent}
    resourceRules:
      - apiGroups: ["", policy, cert-manager.io]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [secrets, services, poddisruptionbudgets, certificates]
  failurePolicy: Fail
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          request.kind.kind == "Secret" ? [JSONPatch{op: "add", path: "/data/added", value: "eA=="}]
          : request.kind.kind == "Service" ? [JSONPatch{op: "add", path: "/spec/selector/zone", value: "a"}]
          : request.kind.kind == "Certificate" ? [JSONPatch{op: "add", path: "/spec/duration", value: "240h"}]
          : [JSONPatch{op: "add", path: "/spec/minAvailable", value: 0}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: overrides}
spec: {policyName: overrides}
