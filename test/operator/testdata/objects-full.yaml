apiVersion: v1
kind: Service
metadata:
  name: demo-peer
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  type: ClusterIP
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    quoin.dev/cluster: demo
    quoin.dev/component: member
  ports:
    - name: peer
      port: 2380
      targetPort: 2380
      protocol: TCP
    - name: client
      port: 2379
      targetPort: 2379
      protocol: TCP
    - name: metrics
      port: 2381
      targetPort: 2381
      protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: demo-client
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  type: ClusterIP
  selector:
    quoin.dev/cluster: demo
    quoin.dev/component: member
    quoin.dev/cluster-token: token
  ports:
    - name: client
      port: 2379
      targetPort: 2379
      protocol: TCP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: demo
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  minAvailable: 2
  selector:
    matchLabels:
      quoin.dev/cluster: demo
      quoin.dev/component: member
  unhealthyPodEvictionPolicy: AlwaysAllow
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-demo-aaaaa
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
    quoin.dev/member: demo-aaaaa
    quoin.dev/cluster-token: token
  annotations:
    quoin.dev/role: seed
    quoin.dev/storage-size: 8Gi
    quoin.dev/storage-class: fast
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  accessModes:
    - ReadWriteOnce
  storageClassName: fast
  resources:
    requests:
      storage: 8Gi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: demo-aaaaa-init
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
    quoin.dev/member: demo-aaaaa
    quoin.dev/component: seed-job
  annotations:
    quoin.dev/template: f3396a08ba0c52a5
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  backoffLimit: 6
  podReplacementPolicy: Failed
  template:
    metadata:
      labels:
        tier: data
        quoin.dev/component: seed-job
        app.kubernetes.io/name: quoin
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: quoin-operator
        quoin.dev/cluster: demo
        quoin.dev/member: demo-aaaaa
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: reg
      nodeSelector:
        disk: ssd
      tolerations:
        - key: db
          operator: Exists
      priorityClassName: high
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              quoin.dev/cluster: demo
              quoin.dev/component: member
      containers:
        - name: quoin
          image: registry.example:5000/quoin:1.0.0
          imagePullPolicy: IfNotPresent
          args:
            - util
            - init
            - --data-dir=/var/lib/quoin/data
            - --name=demo-aaaaa
            - --initial-advertise-peer-urls=http://demo-aaaaa-0.demo-peer.shop.svc:2380
            - --initial-cluster=demo-aaaaa=http://demo-aaaaa-0.demo-peer.shop.svc:2380
            - --initial-cluster-token=token
          env:
            - name: ETCD_QUOIN_QUICK_LEARNERS
              value: "true"
            - name: NODE_OPTIONS
              value: --max-old-space-size=512
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: data
              mountPath: /var/lib/quoin
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-demo-aaaaa
      restartPolicy: OnFailure
---
apiVersion: batch/v1
kind: Job
metadata:
  name: demo-aaaaa-inspect
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
    quoin.dev/member: demo-aaaaa
    quoin.dev/component: inspect-job
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 120
  template:
    metadata:
      labels:
        tier: data
        quoin.dev/component: inspect-job
        app.kubernetes.io/name: quoin
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: quoin-operator
        quoin.dev/cluster: demo
        quoin.dev/member: demo-aaaaa
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: reg
      nodeSelector:
        disk: ssd
      tolerations:
        - key: db
          operator: Exists
      priorityClassName: high
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              quoin.dev/cluster: demo
              quoin.dev/component: member
      containers:
        - name: quoin
          image: registry.example:5000/quoin:1.0.0
          imagePullPolicy: IfNotPresent
          args:
            - util
            - inspect
            - --data-dir=/var/lib/quoin/data
            - --report=/dev/termination-log
          env:
            - name: ETCD_QUOIN_QUICK_LEARNERS
              value: "true"
            - name: NODE_OPTIONS
              value: --max-old-space-size=512
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: data
              mountPath: /var/lib/quoin
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-demo-aaaaa
      restartPolicy: Never
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: demo-aaaaa
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/cluster: demo
    quoin.dev/member: demo-aaaaa
    quoin.dev/cluster-token: token
  annotations:
    quoin.dev/template: f3396a08ba0c52a5
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdCluster
      name: demo
      uid: u1
      controller: true
      blockOwnerDeletion: true
spec:
  replicas: 1
  serviceName: demo-peer
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  revisionHistoryLimit: 2
  selector:
    matchLabels:
      quoin.dev/cluster: demo
      quoin.dev/component: member
      quoin.dev/member: demo-aaaaa
  template:
    metadata:
      labels:
        tier: data
        quoin.dev/component: member
        app.kubernetes.io/name: quoin
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: quoin-operator
        quoin.dev/cluster: demo
        quoin.dev/member: demo-aaaaa
        quoin.dev/cluster-token: token
      annotations:
        note: x
        quoin.dev/template: f3396a08ba0c52a5
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      imagePullSecrets:
        - name: reg
      nodeSelector:
        disk: ssd
      tolerations:
        - key: db
          operator: Exists
      priorityClassName: high
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              quoin.dev/cluster: demo
              quoin.dev/component: member
      containers:
        - name: quoin
          image: registry.example:5000/quoin:1.0.0
          imagePullPolicy: IfNotPresent
          args:
            - server
            - --name=demo-aaaaa
            - --data-dir=/var/lib/quoin/data
            - --listen-client-urls=http://0.0.0.0:2379
            - --advertise-client-urls=http://demo-aaaaa-0.demo-peer.shop.svc:2379
            - --listen-peer-urls=http://0.0.0.0:2380
            - --initial-advertise-peer-urls=http://demo-aaaaa-0.demo-peer.shop.svc:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --initial-cluster=demo-aaaaa=http://demo-aaaaa-0.demo-peer.shop.svc:2380
            - --initial-cluster-state=existing
            - --initial-cluster-token=token
            - --quoin-cluster-id=f32cc72485338a4
            - --quota-backend-bytes=8589934592
            - --snapshot-count=5000
            - --log-level=debug
            - --max-concurrent-streams=100
          env:
            - name: ETCD_QUOIN_QUICK_LEARNERS
              value: "true"
            - name: NODE_OPTIONS
              value: --max-old-space-size=512
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - name: data
              mountPath: /var/lib/quoin
          ports:
            - name: client
              containerPort: 2379
            - name: peer
              containerPort: 2380
            - name: metrics
              containerPort: 2381
          startupProbe:
            httpGet:
              path: /livez
              port: 2381
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 7200
          livenessProbe:
            httpGet:
              path: /livez
              port: 2381
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: 2381
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: 5
      volumes:
        - name: data
          persistentVolumeClaim:
            claimName: data-demo-aaaaa
      terminationGracePeriodSeconds: 30
