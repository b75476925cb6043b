/** Only for feature set 16: continues a setup that was interrupted before the upgrade, with the steps at the same positions. */
import type { Change, Cib } from '@systole/cib';
import type { ServerHandover } from '@systole/procedures/database-task';
import { applying, type Step } from '@systole/procedures/driven-steps';
import type { PrimarySetup, StandbySetup } from '@systole/procedures/task';
import { coreHandover, creationSteps, type Handover, handoverSteps } from './databases.ts';
import { primaryHandover, standbyHandover } from './postgresql.ts';

interface Created {
  readonly address: string;
  readonly change: Change;
  readonly properties: readonly string[];
}

interface Standby {
  readonly node?: string;
  readonly server: StandbySetup;
  readonly change: Change;
}

interface Pair extends Created {
  readonly node?: string;
  readonly server: PrimarySetup;
  readonly clone: string;
  readonly standby?: Standby;
  readonly further?: readonly Standby[];
}

interface OnNode {
  readonly node: string;
  readonly input: ServerHandover;
}

interface Database {
  readonly name: string;
  readonly creation?: Created & { readonly primary: OnNode };
  readonly repairs: readonly OnNode[];
  readonly standbys: readonly OnNode[];
  readonly change: Change;
}

const created = (
  [name, resource]: readonly [string, string],
  first: Handover,
  { address, change, properties }: Created,
) =>
  creationSteps(
    { resource, primary: first.node, handovers: [first] },
    { change, properties, tops: [name, address], ids: [name, resource, address], addresses: [address] },
  );

function standbySteps(standbys: readonly Standby[], holder: string): readonly Step[] {
  const edit = (cib: Cib): Cib => standbys.reduce((before, { change }) => applying(change)(before), cib);
  const text = standbys.length === 1 ? 'adding the standby to the pair' : 'adding the standbys';
  const handovers = standbys.flatMap(({ node = holder, server }) => handoverSteps(standbyHandover(node, server)));
  return standbys.length === 0 ? [] : [...handovers, { text, edit }];
}

function pairSteps({ node, server, clone, standby, further = [], ...rest }: Pair, holder: string) {
  const first = primaryHandover(node ?? holder, server);
  return [...created([clone, server.resource], first, rest), ...standbySteps([standby ?? [], further].flat(), holder)];
}

function databaseSteps({ name, creation, repairs, standbys, change }: Database): readonly Step[] {
  const handover = ({ node, input }: OnNode): Handover => coreHandover(node, input);
  return [
    ...(creation ? created([name, creation.primary.input.resource], handover(creation.primary), creation) : []),
    // The nodes now do this by themselves.
    ...repairs.map(({ node }): Step => ({ text: `updating the server on ${node}`, until: () => true })),
    ...standbys.map(handover).flatMap(handoverSteps),
    { text: `updating the nodes and the settings of ${name}`, edit: applying(change) },
  ];
}

export function formerSetupSteps(kind: string, input: unknown, holder: string): readonly Step[] | undefined {
  if (kind === 'postgresql-primary') return pairSteps(input as Pair, holder);
  if (kind === 'postgresql-standby') return standbySteps([input as Standby], holder);
  return kind === 'database-setup' ? databaseSteps(input as Database) : undefined;
}
