/** The health of a node's state disk, as that node publishes it in a private attribute. */

const states = ['slow', 'hung', 'failed', 'full'] as const;

export interface DiskHealth {
  readonly state: (typeof states)[number];
  /** For example "the disk under /var/lib/systole is full". */
  readonly description: string;
}

/** Absent while the disk is healthy. Unlike other private attributes, its changes are sent to alerts. */
export const diskHealthAttribute = '#disk-health';

export const formatDiskHealth = ({ state, description }: DiskHealth): string => `${state}: ${description}`;

export function parseDiskHealth(value: string | null | undefined): DiskHealth | undefined {
  const state = states.find((one) => value?.startsWith(`${one}: `) === true);
  return state === undefined ? undefined : { state, description: (value ?? '').slice(state.length + 2) };
}
