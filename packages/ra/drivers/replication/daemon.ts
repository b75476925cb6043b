/** An agent's requests to the daemon. A switchover needs dozens of them, and a helper script would start three processes for each. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Copies, CopiesRequest } from '../../src/replication/copy-record.ts';
import type { AgentCall } from '../../src/resident.ts';

export interface ToolResult {
  /** Undefined if the daemon has not answered. */
  readonly code: number | undefined;
  readonly output: string;
  readonly errors: string;
}

export const socketOf = ({ environment }: AgentCall): string =>
  environment['SYSTOLE_SOCKET'] || '/run/systole/systole.sock';

/** Without a response, the body is the reason. Rejects only when the call is aborted. */
async function post(
  call: AgentCall,
  path: string,
  type: string,
  body: string,
): Promise<{ readonly status?: number | undefined; readonly body: string }> {
  const [{ signal }, socketPath] = [call, socketOf(call)];
  try {
    const headers = { 'content-type': type };
    const sent = request({ socketPath, path, method: 'POST', headers, signal, agent: false }).end(body);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return { status: response.statusCode, body: await text(response) };
  } catch (error) {
    signal.throwIfAborted();
    return { body: `no answer from the cluster's daemon at ${socketPath}: ${String(error)}` };
  }
}

/** Runs one of Pacemaker's tools in the daemon. */
export async function runTool(call: AgentCall, [program = '', ...args]: readonly string[]): Promise<ToolResult> {
  const words = [program, call.environment['OCF_RESOURCE_INSTANCE'] ?? '', ...args];
  const netstrings = words.map((word) => `${Buffer.byteLength(word)}:${word},`).join('');
  const { body } = await post(call, '/v1/agent-command', 'text/plain', netstrings);
  const marked = (mark: string): string =>
    body
      .split('\n')
      .flatMap((line) => (line.startsWith(`${mark} `) ? line.slice(2) : []))
      .join('\n');
  return marked('x') === ''
    ? { code: undefined, output: '', errors: body }
    : { code: Number(marked('x')), output: marked('o'), errors: marked('e') };
}

/** Reads or replaces a record of current copies. Returns undefined after it has logged a failure. */
export async function accessCopies(call: AgentCall, asked: CopiesRequest): Promise<Copies | undefined> {
  const { status, body } = await post(call, '/v1/copies', 'application/json', JSON.stringify(asked));
  if (status === 200) return JSON.parse(body) as Copies;
  // The socket of a remote node serves only the helper scripts.
  const helper = status === 404 ? await call.run(['systole-copies', 'request', JSON.stringify(asked)]) : undefined;
  if (helper?.outcome.type === 'exited' && helper.outcome.code === 0) return JSON.parse(helper.stdout) as Copies;
  call.log(`cannot access the record of current copies: ${(helper?.stderr ?? body).trim()}`);
  return undefined;
}
