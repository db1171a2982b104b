// Preloaded into a node: ends it once its peak resident memory exceeds the cap, as a container's limit would. Needs no privileges.
const capMiB = Number(process.env.MEMORY_CAP_MIB);

setInterval(() => {
  const peakMiB = Math.round(process.resourceUsage().maxRSS / 1024);
  if (peakMiB <= capMiB) return;
  console.error(`out of memory: ${peakMiB} MiB resident, ${capMiB} MiB allowed`);
  process.kill(process.pid, 'SIGKILL');
}, 10).unref();
