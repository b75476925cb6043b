/**
 * What the cluster knows about `ocf:systole:vip`. Each member tracks the interfaces that an address would use there, and
 * publishes a problem in a transient attribute. Unlike a failure, a problem is not counted, and it clears by itself.
 */
import { traitsOf } from '@systole/ra/traits';
import type { Configuration } from '../model/configuration.ts';
import { resourceIdOf } from '../model/instance-name.ts';
import type { AgentName } from '../model/resources.ts';
import { allPrimitives } from './primitives.ts';
import { mustRunOnce, recoveryClass } from './recovery-class.ts';

export const isAddressAgent = (agent: AgentName | undefined): boolean => traitsOf(agent).feature === 'address';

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

export const linkProblemKinds = Object.keys(descriptions);

export const describeLinkProblem = (problem: LinkProblem): string =>
  `interface ${problem.interface} ${descriptions[problem.kind]}`;

/** Why a node that may be cut off from a serving partition leaves an address alone. Like a link problem, it is no failure. */
export type AddressHold = { readonly kind: 'asking' } | { readonly kind: 'served'; readonly hardware: string };

export const describeAddressHold = (hold: AddressHold): string =>
  hold.kind === 'served'
    ? `another host (${hold.hardware}) claims the address`
    : 'the node is checking whether another host has the address';
