/**
 * What the cluster knows about `ocf:systole:vip`. Each member tracks the interfaces that an address would use there, and
 * publishes a problem in a transient attribute. Unlike a failure, a problem is not counted, and it clears by itself.
 */
import type { Configuration } from '../model/configuration.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { AgentName } from '../model/resources.ts';
import { allPrimitives } from './primitives.ts';
import { mustRunOnce, recoveryClass } from './recovery-class.ts';

export const isAddressAgent = (agent: AgentName | undefined): boolean =>
  agent?.type === 'vip' && agent.provider === 'systole' && agent.class.toLowerCase() === 'ocf';

/** Whether two copies of the resource cannot have corrupted anything: it stores no data, or allows duplicates. */
export function isHarmlessTwice(configuration: Configuration, id: string): boolean {
  if (!mustRunOnce(recoveryClass(configuration, id))) return true;
  const { resources } = configuration;
  const primitive = allPrimitives(resources).find((one) => one.id === resourceIdOf(id));
  const template = resources.find((one) => one.id === primitive?.template);
  return isAddressAgent(primitive?.agent ?? (template?.kind === 'template' ? template.agent : undefined));
}

const descriptions = { 'no-carrier': 'has no link', down: 'is down', missing: 'does not exist' } as const;

export interface LinkProblem {
  readonly kind: keyof typeof descriptions;
  readonly interface: string;
}

/** Followed by the id of the primitive. */
export const linkProblemPrefix = '#link-problem-';

export const formatLinkProblem = (problem: LinkProblem): string => `${problem.kind} ${problem.interface}`;

export function parseLinkProblem(value: string | undefined): LinkProblem | undefined {
  const [kind = '', name] = value?.split(' ') ?? [];
  if (name === undefined || !Object.hasOwn(descriptions, kind)) return undefined;
  return { kind: kind as LinkProblem['kind'], interface: name };
}

export const describeLinkProblem = (problem: LinkProblem): string =>
  `interface ${problem.interface} ${descriptions[problem.kind]}`;

/** Why a node that may be cut off from a serving partition leaves an address alone. Like a link problem, it is no failure. */
export type AddressHold = { readonly kind: 'asking' } | { readonly kind: 'served'; readonly hardware: string };

/** Followed by the id of the primitive. */
export const addressHoldPrefix = '#address-hold-';

/**
 * The attribute by which a node reports that no host outside its partition has a better claim to an address. The prefix
 * is followed by the id of the primitive.
 */
export const unclaimedAddress = { prefix: '#address-contested-', value: 'unclaimed' } as const;

export const formatAddressHold = (hold: AddressHold): string =>
  hold.kind === 'served' ? `served ${hold.hardware}` : hold.kind;

export function parseAddressHold(value: string | undefined): AddressHold | undefined {
  const [kind, hardware] = value?.split(' ') ?? [];
  if (kind === 'served' && hardware !== undefined) return { kind, hardware };
  return kind === 'asking' ? { kind } : undefined;
}

export const describeAddressHold = (hold: AddressHold): string =>
  hold.kind === 'served'
    ? `another host (${hold.hardware}) claims the address`
    : 'the node is checking whether another host has the address';
