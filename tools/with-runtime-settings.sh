#!/bin/sh
# Runs a node's command with the settings of Node and of the allocator, in the image: `sh with-runtime-settings.sh node main.js`.
# It follows the rules of apps/cli/src/supervisor/node-runtime.ts, and one test runs both.
export MALLOC_MMAP_THRESHOLD_="${MALLOC_MMAP_THRESHOLD_-131072}" MALLOC_TRIM_THRESHOLD_="${MALLOC_TRIM_THRESHOLD_-8388608}"
case ${LATCHKEY_STORAGE:-postgres}/${LATCHKEY_TRANSPORT:-socketio} in
  postgres/socketio | embedded/socketio | memory/socketio) ;;
  *) exec "$@" ;;
esac

case $NODE_OPTIONS in
  *max[-_]heap[-_]size*) ;;
  *) export NODE_OPTIONS="--max-semi-space-size=8${NODE_OPTIONS:+ $NODE_OPTIONS}" ;;
esac

conf=background_thread:true,narenas:1,dirty_decay_ms:1000
if ! env | grep -Evx 'MALLOC_(CONF=.*|MMAP_THRESHOLD_=131072|TRIM_THRESHOLD_=8388608)' |
  grep -Eq '^(LD_PRELOAD|GLIBC_TUNABLES|MALLOC_[A-Z_]+)=' &&
  [ -z "$(LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=$conf "$1" --version 2>&1 > /dev/null || echo failed)" ]; then
  export LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF="${MALLOC_CONF-$conf}"
fi
exec "$@"
