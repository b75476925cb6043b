/** The options of `crm_resource`, and the resource and node that a command is about. */
import { resourceIdOf } from '@systole/cib';
import { type ClusterState, type Instance, type Node, primitivesOf } from '@systole/pe';
import { durationArgument } from '../call/arguments.ts';
import type { ChangeOptions } from '../call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure } from '../call/command-context.ts';
import type { Call } from '../call/program.ts';

/** Of these, the last one on the command line is run. */
export const commandOptions = {
  list: ['flag', '-L', '--list'],
  listIds: ['flag', '-l', '--list-raw'],
  activeOperations: ['flag', '-O', '--list-operations'],
  allOperations: ['flag', '-o', '--list-all-operations'],
  standards: ['flag', '--list-standards'],
  providers: ['flag', '--list-ocf-providers'],
  agents: ['value', '--list-agents'],
  alternatives: ['value', '--list-ocf-alternatives'],
  listOptions: ['value', '--list-options'],
  metadata: ['value', '--show-metadata'],
  expandedXml: ['flag', '-q', '--query-xml'],
  rawXml: ['flag', '-w', '--query-xml-raw'],
  get: ['value', '-g', '--get-parameter'],
  set: ['value', '-p', '--set-parameter', '--parameter', '--set'],
  unset: ['value', '-d', '--delete-parameter'],
  getProperty: ['value', '-G', '--get-property'],
  setProperty: ['value', '-S', '--set-property'],
  locate: ['flag', '-W', '--locate'],
  constraints: ['flag', '-a', '--constraints'],
  stack: ['flag', '-A', '--stack'],
  why: ['flag', '-Y', '--why'],
  cleanup: ['flag', '-C', '--cleanup'],
  refresh: ['flag', '-R', '--refresh', '-P', '--reprobe'],
  move: ['flag', '-M', '--move'],
  ban: ['flag', '-B', '--ban'],
  clear: ['flag', '-U', '--clear', '--un-move'],
  delete: ['flag', '-D', '--delete'],
  fail: ['flag', '-F', '--fail'],
  restart: ['flag', '--restart'],
  wait: ['flag', '--wait'],
  digests: ['flag', '--digests'],
  validate: ['maybe', '--validate'],
  forceCheck: ['maybe', '--force-check'],
  forceStart: ['flag', '--force-start'],
  forceStop: ['flag', '--force-stop'],
  forcePromote: ['flag', '--force-promote'],
  forceDemote: ['flag', '--force-demote'],
} as const;

export const resourceOptions = {
  ...commandOptions,
  resource: ['value', '-r', '--resource'],
  node: ['value', '-N', '--node', '-H', '--host-uname'],
  value: ['value', '-v', '--parameter-value', '--property-value'],
  meta: ['flag', '-m', '--meta'],
  utilization: ['flag', '-z', '--utilization'],
  setId: ['value', '-s', '--set-name'],
  pairId: ['value', '-i', '--nvpair'],
  type: ['value', '-t', '--resource-type'],
  expired: ['flag', '-e', '--expired'],
  lifetime: ['value', '-u', '--lifetime'],
  promoted: ['flag', '--promoted', '--master'],
  recursive: ['flag', '--recursive'],
  operation: ['value', '-n', '--operation'],
  interval: ['value', '-I', '--interval'],
  class: ['value', '--class'],
  provider: ['value', '--provider'],
  agent: ['value', '--agent'],
  parameter: ['value', '--option'],
  timeout: ['value', '-T', '--timeout'],
  force: ['flag', '-f', '--force'],
  quiet: ['flag', '-Q', '--quiet'],
  verbose: ['flag', '-V', '--verbose'],
  cibFile: ['file', '-x', '--xml-file'],
  listForTests: ['flag', '-c', '--list-cts'],
} as const;

export type CommandName = keyof typeof commandOptions;

export interface ResourceCall extends Call<keyof typeof resourceOptions> {
  readonly command: CommandName;
  readonly context: CommandContext;
  readonly state: ClusterState;
  /** `--resource` as it was typed; empty if absent. */
  readonly name: string;
  readonly resource: Instance | undefined;
  readonly node: Node | undefined;
}

/** A call of a command that requires `--resource`. */
export type CallAbout = ResourceCall & { readonly resource: Instance };

export type Output = CommandOutput | Promise<CommandOutput>;

/** Finds a resource or a clone instance (`db:1`). The name of a cloned resource stands for its first instance. */
export function findInstance({ instanceById, instancesByConfigId }: ClusterState, name: string): Instance | undefined {
  return instanceById.get(name) ?? instancesByConfigId.get(name)?.[0];
}

/** An agent passes its own instance number, which the cluster may have assigned differently since. */
export const findForAgent = (state: ClusterState, name: string): Instance | undefined =>
  findInstance(state, name) ?? findInstance(state, resourceIdOf(name));

/** The nodes on which a resource or any part of it is active. For a bundle these are the hosts of its containers. */
export function activeNodesOf(instance: Instance): readonly Node[] {
  const parts =
    instance.kind === 'bundle' ? instance.replicas.map(({ container }) => container) : primitivesOf(instance);
  return [...new Set(parts.flatMap(({ activeNodes }) => activeNodes))];
}

export const isPromoted = (instance: Instance): boolean =>
  primitivesOf(instance).some(({ role }) => role === 'Promoted');

export const changeOptions = ({ args }: ResourceCall, command: string): ChangeOptions => ({
  command,
  override: args.has('force') ? 'force' : undefined,
});

/** `--timeout` in milliseconds; undefined if it is absent or 0. */
export function timeoutOf({ args }: ResourceCall): number | undefined | CommandOutput {
  const timeout = durationArgument(args.value('timeout') ?? '0');
  return timeout.ok ? timeout.value || undefined : failure(exitCodes.usage, `--timeout: ${timeout.error}`);
}

/** Parses `NAME=VALUE` arguments. */
export function assignmentsIn(words: readonly string[]): ReadonlyMap<string, string> | CommandOutput {
  const invalid = words.find((word) => !/^[^=]+=/u.test(word));
  if (invalid !== undefined) return failure(exitCodes.usage, `"${invalid}" is not of the form NAME=VALUE`);
  return new Map(words.map((word) => [word.slice(0, word.indexOf('=')), word.slice(word.indexOf('=') + 1)]));
}
