/**
 * Runs one of Pacemaker's tools in the daemon, with the request that `helpers/ask-daemon.sh` would send. A switchover needs dozens of
 * calls, and each would otherwise start three processes.
 */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import type { AgentCall } from '../../src/resident.ts';

export interface ToolResult {
  /** Undefined if the daemon has not answered. */
  readonly code: number | undefined;
  readonly output: string;
  readonly errors: string;
}

export const socketOf = ({ environment }: AgentCall): string =>
  environment['SYSTOLE_SOCKET'] || '/run/systole/systole.sock';

/** Rejects only when the call is aborted. */
export async function runTool(call: AgentCall, [program = '', ...args]: readonly string[]): Promise<ToolResult> {
  const { signal, environment } = call;
  signal.throwIfAborted();
  const words = [program, environment['OCF_RESOURCE_INSTANCE'] ?? '', ...args];
  const body = words.map((word) => `${Buffer.byteLength(word)}:${word},`).join('');
  const header = `POST /v1/agent-command HTTP/1.0\r\nHost: local\r\nContent-Type: text/plain\r\nContent-Length: ${Buffer.byteLength(body)}`;
  const socket = connect({ path: socketOf(call), signal });
  socket.write(`${header}\r\n\r\n${body}`);
  const response = await text(socket).catch((error: unknown) => `e ${String(error)}`);
  signal.throwIfAborted();
  const lines = (mark: string): readonly string[] =>
    response
      .split('\n')
      .filter((line) => line.startsWith(`${mark} `))
      .map((line) => line.slice(2));
  const [code] = lines('x');
  if (code !== undefined) return { code: Number(code), output: lines('o').join('\n'), errors: lines('e').join('\n') };
  return {
    code: undefined,
    output: '',
    errors: [`no answer from the cluster's daemon at ${socketOf(call)}`, ...lines('e')].join(': '),
  };
}
