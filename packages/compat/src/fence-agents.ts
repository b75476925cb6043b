/** The commands of `stonith_admin` that use the fence agents installed on the caller's machine. They need no daemon. */
import { type CommandOutput, exitCodes, failure } from './call/command-context.ts';
import type { LocalAgents } from './call/local-agents.ts';
import { element, textElement } from './call/result-xml.ts';

export function agentMetadata(agents: LocalAgents, agent: string): CommandOutput {
  const output = agents.query('--show-metadata', `stonith:${agent}`);
  if (output.code === exitCodes.noSuch) return notInstalled(agent);
  return { ...output, xml: [textElement('metadata', `${output.out.join('\n')}\n`)] };
}

export interface Validation {
  readonly agent: string;
  readonly device: string | undefined;
  /** `NAME=VALUE` for each parameter. */
  readonly assignments: readonly string[];
  readonly timeoutMs: number;
  readonly node: string;
}

/** `pcs stonith create` reads the agent's messages from the XML. */
export function validateAgent(
  agents: LocalAgents,
  { agent, device, assignments, timeoutMs, node }: Validation,
): CommandOutput {
  const invalid = assignments.find((text) => !/^[^=\s]+=.*$/.test(text));
  if (invalid !== undefined) return failure(exitCodes.usage, `--option must be NAME=VALUE, not "${invalid}"`);
  const given = assignments.map(
    (text) => [text.slice(0, text.indexOf('=')), text.slice(text.indexOf('=') + 1)] as const,
  );
  const parameters = Object.fromEntries(given);
  // The cluster names the target only when it fences, but agents that take one insist on it here too.
  const target = parameters['pcmk_host_argument'] ?? 'port';
  const hasTarget = target === 'none' || target in parameters || 'plug' in parameters;
  const result = agents.run({
    agent: { class: 'stonith', type: agent },
    resource: device ?? 'test',
    operation: 'validate-all',
    parameters: hasTarget ? parameters : { ...parameters, [target]: node },
    meta: {},
    timeoutMs,
    node,
    environment: {},
  });
  if (result === undefined) return notInstalled(agent);
  const isValid = result.exitCode === 0;
  const streams = Object.entries({ stdout: result.stdout, stderr: result.stderr }).filter(([, text]) => text !== '');
  const outputs = streams.map(([source, text]) => textElement('output', text, { source }));
  return {
    code: isValid ? exitCodes.ok : exitCodes.error,
    out: [
      `Validation of ${agent}${device === undefined ? '' : ` on ${device}`} ${isValid ? 'succeeded' : 'failed'}`,
      ...streams.map(([, text]) => text.trimEnd()),
    ],
    errors: [],
    xml: [
      element('validate', { agent, valid: String(isValid), device }, [
        element('command', { code: String(result.exitCode) }, outputs),
      ]),
    ],
  };
}

const notInstalled = (agent: string): CommandOutput =>
  failure(exitCodes.noSuch, `the fence agent ${agent} is not installed on this node`);
