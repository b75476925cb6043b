/** `systoled --config FILE --make-witness`: makes the area of the witness on the shared disk that the file names. */
import process from 'node:process';
import { NodeIds, SystoleError } from '@systole/kernel';
import type { DaemonConfiguration } from '../../configuration/configuration.ts';
import { WitnessArea } from './witness-area.ts';

/** With a slot for each node of the file. `isForced`: also where the disk holds something else. Answers with the exit code. */
export function makeWitness({ wireName: cluster, nodes, quorum }: DaemonConfiguration, isForced: boolean): number {
  const path = quorum.device?.disk;
  if (path === undefined) throw new SystoleError('invalid', 'the file names no disk (quorum.device.disk)');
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
