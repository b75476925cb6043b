/** The program that a primitive runs, as the options of `service add` name it. */
import { isJobAgent, type Primitive, unconditionalValues } from '@systole/cib';
import { isCommandAgent, isComposeAgent, ownUnit } from './service-units.ts';

export interface Program {
  readonly kind: 'unit' | 'command' | 'compose';
  /** The unit's full name, the command line, or the project's directory. */
  readonly value: string;
}

export function programOf({ agent, parameters }: Primitive): Program | undefined {
  if (agent === undefined) return undefined;
  const unit = agent.class === 'lsb' ? undefined : ownUnit(agent);
  if (unit !== undefined) return { kind: 'unit', value: unit };
  const parameter = (name: string): string => unconditionalValues(parameters).get(name) ?? '';
  if (isJobAgent(agent) && parameter('unit') !== '')
    return { kind: 'unit', value: parameter('timer') || parameter('unit') };
  if (isComposeAgent(agent)) return { kind: 'compose', value: parameter('directory') };
  return isCommandAgent(agent) ? { kind: 'command', value: parameter('command') } : undefined;
}
