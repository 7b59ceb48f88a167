apiVersion: batch/v1
kind: Job
metadata:
  name: one
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/component: backup-job
    quoin.dev/backup-of: demo
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdBackup
      name: one
      uid: b-uid
      controller: true
      blockOwnerDeletion: true
spec:
  backoffLimit: 2
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
      - action: FailJob
        onExitCodes:
          containerName: quoin
          operator: In
          values:
            - 3
  activeDeadlineSeconds: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quoin
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: quoin-operator
        quoin.dev/component: backup-job
        quoin.dev/backup-of: demo
    spec:
      restartPolicy: Never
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
      containers:
        - name: quoin
          image: registry.example:5000/quoin:1.0.0
          args:
            - backup
            - save
            - --endpoints=http://demo-a-0.demo-peer.shop.svc:2379,http://demo-b-0.demo-peer.shop.svc:2379
            - --cluster=shop/demo
            - --cluster-id=c1
            - --lineage=lin
            - --backup=shop/$(BACKUP_NAME)
            - --directory=/backup/etcd
            - --directory-uri=pvc://shelf/etcd
            - --compression=zstd
            - --verify=Checksum
            - --scratch-dir=/scratch
          env:
            - name: BACKUP_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['batch.kubernetes.io/job-name']
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: scratch
              mountPath: /scratch
            - name: backup
              mountPath: /backup
      volumes:
        - name: scratch
          emptyDir:
            sizeLimit: 3Gi
        - name: backup
          persistentVolumeClaim:
            claimName: shelf
---
apiVersion: batch/v1
kind: Job
metadata:
  name: backup-delete-b-uid
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/component: backup-delete-job
    quoin.dev/backup-of: demo
    quoin.dev/backup: one
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdBackup
      name: one
      uid: b-uid
      controller: true
      blockOwnerDeletion: true
spec:
  backoffLimit: 2
  podFailurePolicy:
    rules:
      - action: Ignore
        onPodConditions:
          - type: DisruptionTarget
            status: "True"
      - action: FailJob
        onExitCodes:
          containerName: quoin
          operator: In
          values:
            - 3
  activeDeadlineSeconds: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/name: quoin
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: quoin-operator
        quoin.dev/component: backup-delete-job
        quoin.dev/backup-of: demo
    spec:
      restartPolicy: Never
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
      containers:
        - name: quoin
          image: quoin:dev
          args:
            - backup
            - delete
            - --directory=/backup/etcd
            - --directory-uri=pvc://shelf/etcd
            - --key=shop/demo/x.db
            - --lineage=lin
          env:
            - name: BACKUP_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['batch.kubernetes.io/job-name']
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: scratch
              mountPath: /scratch
            - name: backup
              mountPath: /backup
      volumes:
        - name: scratch
          emptyDir: {}
        - name: backup
          persistentVolumeClaim:
            claimName: shelf
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nightly-backup
  namespace: shop
  labels:
    app.kubernetes.io/name: quoin
    app.kubernetes.io/instance: demo
    app.kubernetes.io/managed-by: quoin-operator
    quoin.dev/component: backup-job
    quoin.dev/backup-of: demo
    quoin.dev/backup-schedule: nightly
  annotations:
    quoin.dev/digest: 6a4746b3504ee0a1
  ownerReferences:
    - apiVersion: quoin.dev/v1alpha1
      kind: EtcdBackupSchedule
      name: nightly
      uid: s-uid
      controller: true
      blockOwnerDeletion: true
spec:
  schedule: 0 3 * * *
  timeZone: Europe/Berlin
  suspend: false
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 3600
  successfulJobsHistoryLimit: 10
  failedJobsHistoryLimit: 3
  jobTemplate:
    metadata:
      labels:
        app.kubernetes.io/name: quoin
        app.kubernetes.io/instance: demo
        app.kubernetes.io/managed-by: quoin-operator
        quoin.dev/component: backup-job
        quoin.dev/backup-of: demo
        quoin.dev/backup-schedule: nightly
      annotations:
        quoin.dev/backup-options: '{"clusterRef":{"name":"demo"},"destination":{"s3":{"endpoint":"https://s3.example.com:9000","bucket":"b","prefix":"p","region":"r","forcePathStyle":true,"credentialsSecretRef":{"name":"keys"},"caSecretRef":{"name":"ca"}}},"compression":"gzip","verify":"Restore","activeDeadlineSeconds":600,"job":{"resources":{"limits":{"memory":"256Mi"}},"tolerations":[{"key":"db","operator":"Exists"}],"nodeSelector":{"disk":"ssd"},"imagePullSecrets":[{"name":"other"}],"serviceAccountName":"backups","scratchSize":"4Gi"}}'
    spec:
      backoffLimit: 2
      podFailurePolicy:
        rules:
          - action: Ignore
            onPodConditions:
              - type: DisruptionTarget
                status: "True"
          - action: FailJob
            onExitCodes:
              containerName: quoin
              operator: In
              values:
                - 3
      activeDeadlineSeconds: 600
      template:
        metadata:
          labels:
            app.kubernetes.io/name: quoin
            app.kubernetes.io/instance: demo
            app.kubernetes.io/managed-by: quoin-operator
            quoin.dev/component: backup-job
            quoin.dev/backup-of: demo
            quoin.dev/backup-schedule: nightly
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          serviceAccountName: backups
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile:
              type: RuntimeDefault
          imagePullSecrets:
            - name: other
            - name: reg
          tolerations:
            - key: db
              operator: Exists
          nodeSelector:
            disk: ssd
          containers:
            - name: quoin
              image: registry.example:5000/quoin:1.0.0
              args:
                - backup
                - save
                - --endpoints=http://demo-a-0.demo-peer.shop.svc:2379,http://demo-b-0.demo-peer.shop.svc:2379
                - --cluster=shop/demo
                - --cluster-id=c1
                - --lineage=lin
                - --backup=shop/$(BACKUP_NAME)
                - --schedule=shop/nightly
                - --s3-bucket=b
                - --s3-prefix=p
                - --s3-endpoint=https://s3.example.com:9000
                - --s3-region=r
                - --s3-force-path-style=true
                - --s3-ca-file=/etc/quoin/backup-ca/ca.crt
                - --compression=gzip
                - --verify=Restore
                - --scratch-dir=/scratch
                - --keep-last=3
                - --max-age=720h
                - --keep-daily=7
                - --keep-weekly=4
                - --keep-monthly=12
              env:
                - name: BACKUP_NAME
                  valueFrom:
                    fieldRef:
                      fieldPath: metadata.labels['batch.kubernetes.io/job-name']
                - name: ETCDCTL_CACERT
                - name: ETCDCTL_CERT
                - name: ETCDCTL_KEY
                - name: ETCDCTL_USER
              envFrom:
                - secretRef:
                    name: keys
              resources:
                limits:
                  memory: 256Mi
                requests:
                  ephemeral-storage: 1Gi
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop:
                    - ALL
              volumeMounts:
                - name: scratch
                  mountPath: /scratch
                - name: backup-ca
                  mountPath: /etc/quoin/backup-ca
                  readOnly: true
          volumes:
            - name: scratch
              emptyDir:
                sizeLimit: 4Gi
            - name: backup-ca
              secret:
                secretName: ca
                items:
                  - key: ca.crt
                    path: ca.crt
