#!/bin/bash
# The preStop hook of the charts for etcd 3.5: a pod that stops removes its member.
set -euo pipefail
. "${0%/*}/peers.sh"
((${#others[@]} == 0)) || ask_others member remove "$(own_id)" >"$removal_note"
