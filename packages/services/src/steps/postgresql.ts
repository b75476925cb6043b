/** The steps that only PostgreSQL has: the handover of its servers, the conversion of a pair, and the switch to TLS. */
import { type Change, type Cib, recordInConfiguration, withCopyRecord } from '@systole/cib';
import { withValue } from '@systole/language/model/values';
import { applying, editing, type Step } from '@systole/procedures/driven-steps';
import type { PairMember, PrimarySetup, ServerSetup, StandbySetup, Task } from '@systole/procedures/task';
import type { Handover } from './databases.ts';

/** Converts a pair with the parameter `rep_mode`. */
export interface PairConversion extends PairMember {
  readonly primary: string;
  readonly change: Change;
}

export interface PairEncryption extends PairMember {
  readonly primary: string;
  /** By default, `peer`. */
  readonly standbys?: readonly string[];
  /** The earlier value of the parameter `require_tls`. */
  readonly before: string | null;
}

const handoverTasks = (prepare: Task, input: ServerSetup): Handover['tasks'] => [
  { text: 'preparing the server for replication', task: prepare },
  { text: 'stopping the stand-alone server', task: { name: 'postgresql-stop', input } },
];

export const primaryHandover = (node: string, input: PrimarySetup): Handover => ({
  node,
  tasks: handoverTasks({ name: 'postgresql-prepare-primary', input }, input),
  restore: { name: 'postgresql-restore-primary', input },
});

export const standbyHandover = (node: string, input: StandbySetup): Handover => ({
  node,
  tasks: handoverTasks({ name: 'postgresql-prepare-standby', input }, input),
  restore: { name: 'postgresql-restore-standby', input },
  needsRejoin: input.isReplaced === true,
});

/** With `rep_mode`, `ocf:heartbeat:pgsql` has recorded the current copies in node attributes. */
const withInheritedRecord = (cib: Cib, resource: string): Cib =>
  withCopyRecord(cib, resource, recordInConfiguration(cib.configuration, resource));

export const conversionSteps = ({ primary, change, ...input }: PairConversion): readonly Step[] => [
  { text: 'allowing pg_rewind', node: primary, task: { name: 'postgresql-allow-rewind', input } },
  { text: 'enabling automatic rejoin', edit: (cib) => withInheritedRecord(applying(change)(cib), input.resource) },
];

/** The agents reload their servers. `pg_hba.conf` is changed last, when all are known to accept TLS. */
export function encryptionSteps({ primary, before, standbys, ...member }: PairEncryption): readonly Step[] {
  const setParameter = (value: string | undefined) =>
    editing((draft) => draft.update(withValue(draft.need(member.resource), 'parameters', 'require_tls', value)));
  const input = { ...member, parameters: { ...member.parameters, require_tls: 'true' } };
  const nodes = [...(standbys ?? [member.peer]), primary];
  return [
    {
      text: 'turning on TLS',
      edit: setParameter('true'),
      undo: [{ text: 'restoring the parameter require_tls', edit: setParameter(before ?? undefined) }],
    },
    ...nodes.map((node): Step => ({
      text: `waiting for encrypted replication on ${node}`,
      node,
      task: { name: 'postgresql-await-tls', input },
    })),
    ...nodes.map((node): Step => ({
      text: `changing pg_hba.conf on ${node}`,
      node,
      task: { name: 'postgresql-require-tls', input },
      remains: 'Replication is encrypted. To finish pg_hba.conf, run "systole postgresql encrypt" again.',
    })),
  ];
}
