#!/usr/bin/env bash
# ceph.sh PROGRAMS FOLDER PORT MONITOR_PORT DOMAIN: runs Ceph's S3 gateway on 127.0.0.1, with one monitor
# and one OSD. PROGRAMS is the folder of e2e/tools/ceph. The user's keys are $ACCESS_KEY and $SECRET_KEY.
# The OSD keeps the objects in memory, so each start is empty.
set -euo pipefail
programs=$1
folder=$2
port=$3
monitor="[v2:127.0.0.1:$4]"
domain=$5

libraries=$(echo "$programs"/usr/lib/*-linux-gnu)
export PATH=$programs/usr/bin:/usr/bin:/bin
export LD_LIBRARY_PATH=$libraries:$libraries/ceph:$programs/usr/lib:$programs/lib/${libraries##*/}
export CEPH_CONF=$folder/ceph.conf
cluster_id=$(cat /proc/sys/kernel/random/uuid)
osd_id=$(cat /proc/sys/kernel/random/uuid)

cat >"$CEPH_CONF" <<CONF
[global]
fsid = $cluster_id
mon_host = $monitor
public_addr = 127.0.0.1
cluster_addr = 127.0.0.1
ms_bind_msgr1 = false
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
ms_mon_client_mode = crc

run_dir = $folder
crash_dir = $folder/crash
admin_socket = ""
keyring = $folder/keyring
log_to_file = false
mon_cluster_log_to_file = false
plugin_dir = $libraries/ceph
erasure_code_dir = $libraries/ceph/erasure-code
osd_class_dir = $libraries/rados-classes

mon_data = $folder/monitor
mon_data_avail_crit = 0
osd_data = $folder/osd
osd_objectstore = memstore
memstore_device_bytes = 4G
osd_crush_chooseleaf_type = 0
osd_pool_default_size = 1
osd_pool_default_pg_num = 1
osd_pool_default_pgp_num = 1
rgw_data = $folder
rgw_frontends = beast endpoint=127.0.0.1:$port
rgw_dns_name = $domain
rgw_thread_pool_size = 16
CONF

# The gateway takes this process's place, and the kernel ends the other two with it.
start() { setpriv --pdeathsig KILL "$@" --foreground & }

mkdir "$folder/monitor" "$folder/osd"
monmaptool --create --fsid "$cluster_id" --addv a "$monitor" "$folder/monmap"
ceph-mon --id a --mkfs --monmap "$folder/monmap"
start ceph-mon --id a
ceph-osd --id 0 --mkfs --osd-uuid "$osd_id" --no-mon-config
start ceph-osd --id 0
radosgw-admin user create --uid test --display-name test --access-key "$ACCESS_KEY" --secret "$SECRET_KEY"
exec radosgw --foreground
