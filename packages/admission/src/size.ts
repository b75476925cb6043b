/** Size limits: of one change, and of the CIB including the space that its status section will need. */
import { type Cib, type Configuration, membersOf, type Resource } from '@systole/cib';
import { formatBytes } from '@systole/kernel';
import { isYes, values } from './lint/finding.ts';
import { useFile } from './lint/identifiers.ts';
import { cloneInstancesMax, warningShare } from './lint/instances.ts';
import type { Violation } from './lint/violation.ts';

/** Bytes of JSON that one recorded operation takes in the status section, including its share of the history entry. */
const operationRecordBytes = 400;

/** Bytes reserved for the envelope of a message and for the command that is stored with a change. */
const messageOverheadBytes = 5 * 1024;

/**
 * Growth that is admitted even above the limit, so that a full cluster can still be operated: stopping a resource or
 * putting a node in standby adds an attribute.
 */
const operationalBytesMax = 1024;

/** CIB elements are immutable and shared between versions, so each is measured once. */
const measured = new WeakMap<object, number>();

export function bytesOf(element: object): number {
  let bytes = measured.get(element);
  if (bytes === undefined) measured.set(element, (bytes = Buffer.byteLength(JSON.stringify(element))));
  return bytes;
}

const sum = <T>(list: readonly T[], size: (element: T) => number): number =>
  list.reduce((total, element) => total + size(element), 0);

function configurationBytes({ resources, constraints, ...rest }: Configuration): number {
  return sum(resources, bytesOf) + sum(constraints, bytesOf) + sum(Object.values(rest), bytesOf);
}

const statusBytes = ({ status }: Cib): number =>
  bytesOf(status.tickets) +
  sum(status.nodes, ({ history, transientAttributes }) => sum(history, bytesOf) + bytesOf(transientAttributes));

/**
 * Estimates the future size of the status section: every member records a probe of every distinguishable instance, and
 * the node that runs an instance also records a monitor.
 */
function reservedStatusBytes({ nodes, resources }: Configuration): number {
  const members = nodes.filter(({ type = 'member' }) => type === 'member').length;
  const count = (text: string | undefined): number => Math.min(cloneInstancesMax, Number.parseInt(text ?? '', 10) || 1);
  const records = (resource: Resource): number => {
    switch (resource.kind) {
      case 'primitive':
        return members + 1;
      case 'bundle':
        return count(resource.container['replicas']) * (members + 1);
      case 'clone': {
        const isUnique = isYes(values(resource.meta, 'globally-unique'));
        return records(resource.member) * (isUnique ? count(values(resource.meta, 'clone-max') ?? String(members)) : 2);
      }
      default:
        return sum(membersOf(resource), records);
    }
  };
  return sum(resources, records) * operationRecordBytes;
}

interface CibSize {
  readonly configuration: number;
  /** The larger of the current size of the status section and the size that it is expected to reach. */
  readonly status: number;
}

export const cibSize = (cib: Cib): CibSize => ({
  configuration: configurationBytes(cib.configuration),
  status: Math.max(statusBytes(cib), reservedStatusBytes(cib.configuration)),
});

/**
 * Returns how much a change grows the CIB, including the status that probing its resources will add. Reads the status
 * only if it differs.
 */
export function growthOf(before: Cib, after: Cib): CibSize {
  const [from, to] = [before.configuration, after.configuration];
  const reserved =
    from.resources === to.resources && from.nodes === to.nodes
      ? 0
      : reservedStatusBytes(to) - reservedStatusBytes(from);
  return {
    configuration: configurationBytes(to) - configurationBytes(from),
    status: reserved + (before.status === after.status ? 0 : statusBytes(after) - statusBytes(before)),
  };
}

/** An error above the limit, a warning above 80 % of it. */
export function sizeViolation({ configuration, status }: CibSize, bytesMax: number): Violation | undefined {
  const total = configuration + status;
  if (total <= warningShare * bytesMax) return undefined;
  const parts = `configuration ${formatBytes(configuration)}, status ${formatBytes(status)}`;
  const share = Math.floor((100 * total) / bytesMax);
  return {
    code: 'size.cib',
    level: total > bytesMax ? 'error' : 'warning',
    text: `the CIB needs ${formatBytes(total)} (${parts}), which is ${share} % of its limit of ${formatBytes(bytesMax)}`,
    advice: 'delete unused resources or shorten large values; if message_max is set in systole.yaml, raise it',
  };
}

/** A change that shrinks the CIB, or adds next to nothing, is always admitted. */
export function growthViolations(before: Cib, growth: CibSize, bytesMax: number): readonly Violation[] {
  if (growth.configuration + growth.status <= operationalBytesMax) return [];
  const { configuration, status } = cibSize(before);
  const after = { configuration: configuration + growth.configuration, status: status + growth.status };
  const violation = sizeViolation(after, bytesMax);
  return violation === undefined ? [] : [{ ...violation, text: `with this change ${violation.text}` }];
}

/** A change or attribute update is sent to the other nodes as one message. */
export function messageViolations(payload: object, bytesMax: number): readonly Violation[] {
  const bytes = bytesOf(payload) + messageOverheadBytes;
  if (bytes <= bytesMax) return [];
  return [
    {
      code: 'size.exceeded',
      level: 'error',
      text: `the change needs a message of ${formatBytes(bytes)}, and the limit (message_max) is ${formatBytes(bytesMax)}`,
      advice: `split it into smaller changes, or ${useFile}`,
    },
  ];
}
