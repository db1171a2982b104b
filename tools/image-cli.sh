#!/bin/sh
# The command `latchkey` in the image. A node without a cluster file starts as under the image's default command.
cli=/app/dist/cli/apps/cli/src/main.js
case "$*" in
  node | 'node --json' | '--json node')
    export LATCHKEY_CLIENT_HOST="${LATCHKEY_CLIENT_HOST:-0.0.0.0}"
    exec sh /app/tools/with-runtime-settings.sh node $cli "$@"
    ;;
esac
exec node $cli "$@"
