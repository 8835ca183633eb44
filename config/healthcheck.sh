#!/bin/bash
# The image's HEALTHCHECK: succeeds if the node in this container responds over HTTP or HTTPS.
port=${HTTP_PORT:-8098}
request='GET /health/live HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n'

{ exec 3<>"/dev/tcp/127.0.0.1/$port"; } 2>/dev/null || exit 1
printf "$request" >&3
read -r status <&3
if [ -z "$status" ]; then
  # A TLS port closes a plaintext connection, so retry with TLS. The check is local and needs no certificate validation.
  read -r status < <(printf "$request" | openssl s_client -quiet -connect "127.0.0.1:$port" 2>/dev/null)
fi
[[ $status == *' 200'* ]]
