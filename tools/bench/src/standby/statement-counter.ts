import { loopbackServer, TcpProxy, type Side } from '../../../../test/support/tcp-proxy.js';

/** A type, and a length that counts itself. */
const HEADER_BYTES = 5;
/** CommandComplete, ErrorResponse and EmptyQueryResponse: Postgres ends each statement with one of them. */
const ENDS_STATEMENT: ReadonlySet<unknown> = new Set(Buffer.from('CEI'));

/** Counts the statements on connections to Postgres without TLS. */
export class StatementCounter extends TcpProxy {
  statements = 0;

  static override async to(targetPort: number): Promise<StatementCounter> {
    return new StatementCounter(await loopbackServer(), targetPort);
  }

  protected override filter(): (side: Side, bytes: Buffer) => boolean {
    let rest = Buffer.alloc(0);
    return (side, bytes) => {
      if (side === 'reply') rest = Buffer.concat([rest, bytes]);
      while (rest.length >= HEADER_BYTES && rest.length > rest.readUInt32BE(1)) {
        if (ENDS_STATEMENT.has(rest[0])) this.statements += 1;
        rest = rest.subarray(1 + rest.readUInt32BE(1));
      }
      return true;
    };
  }
}
