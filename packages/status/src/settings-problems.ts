/** Finds members whose cluster-wide settings differ from the others'. */
import type { SettingsProblem } from '@systole/diagnostics/findings/facts';
import { formatDuration } from '@systole/kernel';
import { type Announcement, isNewer } from '@systole/node';

/** `members` has the last announcement of each member. */
export function settingsProblems(members: ReadonlyMap<string, Announcement>): readonly SettingsProblem[] {
  const all = [...members];
  const outdated = all.flatMap(([node, { problem }]) =>
    problem === undefined ? [] : [{ type: 'outdated', node, problem } as const],
  );
  // A member with an older revision is about to catch up, or is reported above.
  const current = all
    .filter(([, one]) => !all.some(([, other]) => isNewer(other.revision, one.revision)))
    .map(([node, announcement]) => ({ node, values: valuesOf(announcement) }));
  const names = new Set(current.flatMap(({ values }) => Object.keys(values)));
  const differing = [...names].flatMap((setting) => {
    const groups = Map.groupBy(current, ({ values }) => values[setting] ?? 'not set');
    const values = [...groups].map(([value, nodes]) => ({ value, nodes: nodes.map(({ node }) => node) }));
    return values.length > 1 ? [{ type: 'differs', setting, values } as const] : [];
  });
  return [...outdated, ...differing];
}

/** The settings that must be equal on all nodes, in a form that does not depend on how they were written. */
function valuesOf({ settings, timing }: Announcement): Readonly<Record<string, string | undefined>> {
  const { votes, device, ...quorum } = settings.quorum ?? {};
  const counts = Object.entries(votes ?? {}).filter(([, count]) => count !== 1);
  const kind = ['arbiter', 'disk', 'http'].find((name) => Object.hasOwn(device ?? {}, name));
  const rule = (name: string): readonly [string, string | undefined] => {
    const value = quorum[name] as boolean | string | number | readonly string[] | undefined;
    const isDefault = value === undefined || (value === false && name !== 'wait_for_all');
    return [`quorum.${name}`, isDefault ? undefined : name === 'two_node' ? 'auto' : String(value)];
  };
  return {
    'timing.heartbeat': formatDuration(timing.heartbeatMs),
    'timing.suspect': formatDuration(timing.suspectMs),
    'timing.suspect_max': formatDuration(timing.suspectMaxMs),
    link_mode: settings.link_mode ?? 'passive',
    ...Object.fromEntries(rules.map(rule)),
    ...Object.fromEntries(counts.map(([node, count]) => [`quorum.votes.${node}`, String(count)])),
    'quorum.device': kind,
  };
}

const rules = [
  'two_node',
  'auto_tie_breaker',
  'wait_for_all',
  'last_man_standing',
  'allow_downscale',
  'expected_votes',
];
