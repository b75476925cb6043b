/**
 * A backup names the node that had a service's local data when it was made. A rebuilt cluster has no later record, so the files on
 * the nodes are the only evidence that the data has moved since.
 */
import type { StatusReport } from '@systole/api';
import { type Configuration, dataNodeOf, servicesOfConfiguration } from '@systole/cib';
import { indented, listed, sh, SystoleError } from '@systole/kernel';
import { assign, edited } from '@systole/services/definition/draft-edits';
import { programsOf, targetOf } from '@systole/services/definition/programs';
import { definitionOf } from '@systole/services/definition/stored';
import type { Context } from '../../shell/context.ts';
import { survey } from '../../shell/survey.ts';

export interface Misplaced {
  readonly service: string;
  readonly ids: readonly string[];
  /** The node that the configuration names, which has no files. */
  readonly home: string;
  /** The nodes that have files. */
  readonly holders: readonly string[];
}

/** The services that would start on a node without files while another node has some. */
export async function misplacedServices(
  context: Context,
  { resources }: StatusReport,
  configuration: Configuration,
): Promise<readonly Misplaced[]> {
  const found: Misplaced[] = [];
  for (const parts of servicesOfConfiguration(configuration)) {
    const { name: service, ids } = parts;
    const home = dataNodeOf(configuration, service);
    if (home === undefined || resources.some(({ id, nodes }) => ids.includes(id) && nodes.length > 0)) continue;
    const definition = definitionOf(configuration, parts.name);
    const holders = new Set<string>();
    for (const program of programsOf(definition)) {
      const { nodes } = await survey(context, { ...targetOf(service, definition, program), isFull: true });
      for (const { node, installation } of nodes) if (installation?.hasStoredData === true) holders.add(node);
    }
    if (holders.size > 0 && !holders.has(home)) found.push({ service, ids, home, holders: [...holders] });
  }
  return found;
}

export const withStopped = (configuration: Configuration, misplaced: readonly Misplaced[]): Configuration =>
  misplaced.length === 0
    ? configuration
    : edited(configuration, (draft) => {
        for (const { service, ids } of misplaced)
          for (const id of ids) assign(draft, id, 'meta', 'target-role', id === service ? 'Stopped' : undefined);
      });

export function misplacedError(misplaced: readonly Misplaced[]): SystoleError {
  const lines = misplaced.flatMap(({ service, home, holders }) => [
    `${service} is bound to ${home}, but its files were found only on ${listed(holders)}.`,
    `  To use those files: ${sh`systole service abandon-data ${service}`} ${holders.length === 1 ? holders.join() : 'NODE'}`,
    `  Otherwise put its data on ${home}. In both cases, then run: ${sh`systole service start ${service}`}`,
  ]);
  return new SystoleError(
    'failed',
    `the configuration is restored, but ${listed(misplaced.map(({ service }) => service))} will stay stopped:${indented(lines)}`,
  );
}
