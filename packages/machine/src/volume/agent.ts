/** Runs the actions of `ocf:systole:volume` that prepare a disk. Only the agent knows DRBD's tools and formats. */
import type { LocalCopy } from '@systole/procedures/task';
import { attemptWith } from './programs.ts';

/** Returns the action's output. @throws Error with the agent's reason. */
export type Agent = (action: 'initialize' | 'format' | 'stop' | 'erase' | 'locate') => string;

/** @param agents The directory of the bundled agents. */
export const agentOf =
  (agents: string, { node, parameters }: LocalCopy): Agent =>
  (action) => {
    const variables = Object.entries({ ...parameters, CRM_meta_on_node: node }).map(
      ([name, value]) => [`OCF_RESKEY_${name}`, value] as const,
    );
    const { isOk, stdout, message } = attemptWith(Object.fromEntries(variables), `${agents}/volume/volume`, [action]);
    if (!isOk) throw new Error(`on ${node}: ${message}`);
    return stdout;
  };
