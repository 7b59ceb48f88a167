# Three members and a continuous backup on one machine. docs/docker.md explains the file.
name: quoin

x-member: &member
  image: quoin
  restart: unless-stopped
  environment:
    ETCD_DATA_DIR: /etcd-data
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
    ETCD_AUTO_COMPACTION_RETENTION: 1h
  healthcheck:
    test: [CMD, etcdctl, endpoint, health]
    interval: 10s
    start_period: 1m

services:
  m1:
    <<: *member
    command: etcd --name=m1 --advertise-client-urls=http://m1:2379 --initial-advertise-peer-urls=http://m1:2380
    volumes: ["m1:/etcd-data"]
  m2:
    <<: *member
    command: etcd --name=m2 --advertise-client-urls=http://m2:2379 --initial-advertise-peer-urls=http://m2:2380
    volumes: ["m2:/etcd-data"]
  m3:
    <<: *member
    command: etcd --name=m3 --advertise-client-urls=http://m3:2379 --initial-advertise-peer-urls=http://m3:2380
    volumes: ["m3:/etcd-data"]

  # Stores new writes every 10 seconds, and keeps every second of the last week.
  archiver:
    image: quoin
    restart: unless-stopped
    command: backup archive /backups --endpoints=http://m1:2379,http://m2:2379,http://m3:2379
    volumes: ["backups:/backups"]

volumes:
  m1:
  m2:
  m3:
  backups:
