/** `systoled --config FILE --make-witness`: initializes the witness area on the configured shared disk. */
import process from 'node:process';
import { NodeIds, SystoleError } from '@systole/kernel';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import { WitnessArea } from './witness-area.ts';

/** Creates a slot for each configured node, and returns the exit code. `isForced` overwrites other content. */
export function makeWitness({ wireName: cluster, nodes, quorum }: DaemonConfiguration, isForced: boolean): number {
  const path = quorum.device?.disk;
  if (path === undefined) throw new SystoleError('invalid', 'no witness disk is configured (quorum.device.disk)');
  const ids = NodeIds.of(nodes);
  if (!ids.ok) throw new SystoleError('invalid', ids.error);
  let area: WitnessArea | undefined;
  try {
    area = WitnessArea.open(path);
    const header = area.make({ cluster, nodes: ids.value.names.map((name) => ids.value.id(name) ?? 0) }, isForced);
    process.stdout.write(`${path} is the witness of ${cluster}, with slots for ${header.nodes.length} nodes\n`);
    return 0;
  } catch (error) {
    throw new SystoleError('failed', `${path}: ${(error as Error).message}`, { cause: error });
  } finally {
    area?.close();
  }
}
