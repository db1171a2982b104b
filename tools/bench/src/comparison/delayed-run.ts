import { Host, stopOnHost } from '../../../../test/support/hosts/host.js';
import { PORT_RANGE } from '../../../../test/support/launcher/free-ports.js';
import { Program } from '../../../../test/support/launcher/program.js';

/** Every member listens on these ports. The Postgres of a node of `latchkey up` does not, so it stays beside its node. */
const PORTS = `${PORT_RANGE.first}-${PORT_RANGE.last}`;

const ROUTE_VIA_DELAY = `
  for each in route_localnet accept_local; do echo 1 > /proc/sys/net/ipv4/conf/delay/$each; done
  ip link set delay mtu 65000
  ip route add 127.0.0.1 dev delay src 127.0.0.1 table 1
  for side in sport dport; do ip rule add priority 1 iif lo ipproto tcp $side ${PORTS} table 1; done
  ip rule add priority 2 table local
  ip rule del priority 0`;

/** Prints the median time of an echo. */
const ECHO = `
  net.createServer((socket) => socket.pipe(socket)).listen(${PORT_RANGE.last}, '127.0.0.1', async () => {
    const [socket, times] = [net.connect(${PORT_RANGE.last}, '127.0.0.1'), []];
    while (times.length < 201) {
      const startMs = performance.now();
      socket.write('x');
      await events.once(socket, 'data');
      times.push(performance.now() - startMs);
    }
    console.log(times.sort((a, b) => a - b)[100].toFixed(2));
    process.exit();
  })`;

/**
 * Runs this command again in a network namespace that delays each packet between members, and between them and their
 * clients, by half of the round trip. @returns its exit code
 */
export async function runDelayed(roundTripMs: number): Promise<number> {
  const host = await Host.boot('bench');
  try {
    const line = await host.addDelayLine('delay', roundTripMs / 2);
    await host.run(ROUTE_VIA_DELAY);
    const echoMs = await host.run('"$NODE" --eval "$ECHO"', { NODE: process.execPath, ECHO });
    if (Number(echoMs) < roundTripMs) throw new Error(`packets are not delayed: an echo takes ${echoMs} ms`);
    console.log(`${line.stderr}An echo over TCP takes ${echoMs} ms.`);
    const onOutput = (text: string): void => void process.stdout.write(text);
    const inner = new Program('nsenter', host.entering([...process.argv, `--echo-ms=${echoMs}`]), {
      onOutput,
      detached: true,
    });
    // The host must last until the inner command has removed its data.
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void stopOnHost(inner));
    return (await inner.ended).code ?? 1;
  } finally {
    await host[Symbol.asyncDispose]();
  }
}
