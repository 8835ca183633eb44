# shellcheck shell=bash disable=SC2154
# The checks that ./run performs in its output directory. Each one continues with the data of the previous one.
port=${DYNAMO_CHECK_PORT:-21598}
text='Grüße'
# Without ReadyToRun, a node's first request can take seconds under Wine.
timeout=60000

eventually() {
  local deadline=$((SECONDS + 240))
  until "$@"; do
    if ((SECONDS > deadline)); then echo "Timed out waiting for: $*" >&2; return 1; fi
    sleep 1
  done
}

contains() { [[ $1 == *"$2"* ]] || { echo "Expected '$2' in: $1" >&2; return 1; }; }
dynamo() { wine lib/dynamo.exe "$@" </dev/null; }
http() { curl --silent --fail --max-time 90 "http://127.0.0.1:$port$1" "${@:2}"; }
get() { http "/buckets/b/keys/$1?r=all&timeout=$timeout"; }
put() { http "/buckets/b/keys/$1?timeout=$timeout" -X PUT -H 'Content-Type: text/plain' --data-binary "$2"; }
# Only a clean stop deletes the write-ahead log.
is_closed() { for node; do [[ -f $node/store.db && ! -f $node/store.db-wal ]] || return 1; done; }
no_node_runs() { ! pgrep -f "dynamo.cluster.members=.*:$((port + 10000))" >/dev/null; }
service_is() { [[ $(wine sc query dynamo) == *"$1"* ]]; }

start_wine() {
  unset "${!DOTNET_ROOT@}" "${!DYNAMO_@}"
  # The prefix links to the root directory, so it must stay out of the checkout.
  WINEPREFIX=$(mktemp -d)
  export WINEPREFIX WINEDEBUG=-all DYNAMO_URL=http://127.0.0.1:$port
  export DOTNET_EnableWriteXorExecute=0 DOTNET_GCHeapHardLimit=0x40000000
  trap 'wineserver -k || true; rm -rf "$WINEPREFIX"' EXIT
  wineserver -p
  # The overrides keep Wine from offering to download Mono and Gecko.
  WINEDLLOVERRIDES='mscoree,mshtml=' wine winecfg -v win10 >wine.log 2>&1
}

up() {
  : >up.json
  wine lib/dynamo.exe up --json --http "$port" --partitions 16 --data "$1" </dev/null >up.json 2>>up.log &
  up_pid=$!
  eventually is_up_settled
  contains "$(cat up.json up.log)" '"ready":true'
}

is_up_settled() { [ -s up.json ] || ! kill -0 "$up_pid" 2>/dev/null; }

has_all_keys() {
  contains "$(get greeting)" "$text"
  for key in {1..20}; do contains "$(get "$key")" "value $key"; done
}

check_build_script() {
  mkdir -p fake
  printf '#!/bin/sh\nprintf "[%%s]" "$@"\n' >fake/dotnet
  chmod +x fake/dotnet
  contains "$("$tools/pwsh" -NoProfile -Command \
    "\$env:PATH = '$PWD/fake'; & '$root/build.ps1' bench --only a,b 'c d'")" '[--][bench][--only][a,b][c d]'
  echo "ok: build.ps1 passes a,b as one argument"
}

check_cluster() {
  up data
  dynamo put b greeting "$text" --w all --timeout $timeout >/dev/null
  contains "$(script -qec "wine lib/dynamo.exe get b greeting --timeout $timeout" /dev/null </dev/null)" "$text"
  contains "$(dynamo get b "$text" 2>&1 || true)" "$text"
  head -c 1000 /dev/urandom >binary
  put binary @binary
  dynamo get b binary | cmp - binary
  echo "ok: a console shows Unicode text, and a pipe receives the exact bytes"

  for key in {1..20}; do
    if ((key == 11)); then wine taskkill /f /pid "$(jq '.nodes[2].pid' up.json)" >/dev/null; fi
    put "$key" "value $key"
  done
  eventually grep -q 'node3 exited' up.log
  kill -KILL "$up_pid"
  wait "$up_pid" 2>/dev/null || true
  eventually no_node_runs
  is_closed data/node{1,2}
  up data
  has_all_keys
  echo "ok: the nodes stop cleanly when up is killed, and no write is lost with a killed node"

  # The second backup replaces the first, which renames directories.
  for _ in 1 2; do dynamo backup --all --to backup >>commands.log 2>&1; done
  down data
  echo "ok: up stops its nodes gracefully"
}

# Wine turns SIGINT into a Ctrl-C for this process alone, so up has to stop the nodes itself.
down() {
  kill -INT "$up_pid"
  wait "$up_pid"
  is_closed "$1"/node{1,2,3}
}

check_restore() {
  for node in node{1,2,3}; do
    dynamo restore --from "backup/$node" --data "restored $text/$node" --whole-cluster >>commands.log
  done
  dynamo compact --data "restored $text/node1" >>commands.log
  up "restored $text"
  has_all_keys
  echo "ok: a restored and compacted cluster has every key"
}

# The suggested command names the token file, and fails unless cmd.exe passes that name on unchanged.
check_quoting() {
  local file="it's a & b.token" suggestion
  echo secret >"$file"
  suggestion=$(dynamo --token-file "$file" cluster leave node3 | grep -oP 'dynamo --token-file .*? cluster commit')
  printf '@lib\\%s\r\n' "${suggestion% commit} status" >suggested.cmd
  contains "$(wine cmd /c suggested.cmd </dev/null)" node3
  down "restored $text"
  echo "ok: cmd.exe accepts the quoting of a suggested command"
}

check_service() {
  mkdir service
  cat >service/node.conf <<CONF
dynamo.node.name = node1
dynamo.cluster.members = ["node1@127.0.0.1:$((port + 10000))"]
dynamo.cluster.partitions = 16
dynamo.http.port = $port
dynamo.storage.folder = data
CONF
  # A service gets its environment from the registry.
  for name in DOTNET_EnableWriteXorExecute DOTNET_GCHeapHardLimit; do
    wine reg add 'HKLM\System\CurrentControlSet\Control\Session Manager\Environment' /v $name /d "${!name}" /f
  done >>commands.log
  wineserver -k
  wineserver -w
  wineserver -p
  local here="Z:${PWD//\//\\}"
  wine sc create dynamo binPath= \
    "\"$here\\lib\\Dynamo.Node.exe\" --config \"$here\\service\\node.conf\" --service node.log" >>commands.log 2>&1
  wine sc start dynamo >>commands.log
  eventually http /health/ready -o /dev/null
  put k value
  eventually grep -q 'node1 listening on' service/node.log
  wine sc stop dynamo >>commands.log
  eventually service_is STOPPED
  is_closed service/data
  echo "ok: a service starts, logs to its file, and stops cleanly"
}
