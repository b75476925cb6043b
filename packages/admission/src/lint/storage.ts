/** Lint checks for shared storage: a missing lock manager, and DRBD settings that can promote stale data. */
import { type Element, parseTree, type Primitive, traitsOf } from '@systole/cib';
import { clusterOptionsOf } from '@systole/language/model/cluster-options';
import type { Item } from '@systole/language/model/items';
import { type Finding, isYes, values } from './finding.ts';
import { warning, type Reason } from './violation.ts';

const hazard = (reason: Reason, text: string, advice: string): Finding =>
  warning(reason, `${reason[1]}: ${text}`, advice);

/** Returns the name of the DLM user that a primitive runs (lvmlockd, gfs2 or ocfs2), if any. */
function lockUse({ agent, parameters }: Primitive): string | undefined {
  const { locks, storage } = traitsOf(agent);
  if (locks === 'always') return agent?.type;
  if (storage !== 'file-system' || values(parameters, 'options')?.includes('lock_nolock') === true) return undefined;
  return ['gfs2', 'ocfs2'].find((type) => type === values(parameters, 'fstype'));
}

export function sharedLocks(items: readonly Item[], primitives: readonly Primitive[]): readonly Finding[] {
  const manager = primitives.find(({ agent }) => traitsOf(agent).locks === 'manager');
  if (manager === undefined) return primitives.flatMap(withoutManager);
  const { id, parameters } = manager;
  const found: Finding[] = [];
  if (!clusterOptionsOf(items).get('fencing-enabled') && !isYes(values(parameters, 'allow_stonith_disabled')))
    found.push(
      hazard(
        ['locks.noFencing', id],
        'the lock manager does not start while fencing is disabled',
        'set up fencing first: docs/how-to/fencing.md',
      ),
    );
  if (clusterOptionsOf(items).get('no-quorum-policy') === 'stop')
    found.push(
      hazard(
        ['locks.quorumPolicy', id],
        'after a loss of quorum, resources that use its locks are stopped, and the stop may block on a lock until it fails',
        'property no-quorum-policy=freeze',
      ),
    );
  return found;
}

function withoutManager(primitive: Primitive): readonly Finding[] {
  const use = lockUse(primitive);
  if (use === undefined) return [];
  const advice = 'start a clone of ocf:pacemaker:controld before it';
  return [
    use === 'ocfs2'
      ? hazard(
          ['locks.o2cb', primitive.id],
          'without a lock manager, OCFS2 uses o2cb, which has its own membership and resets nodes independently of the cluster',
          `${advice}, and run tunefs.ocfs2 --update-cluster-stack`,
        )
      : hazard(
          ['locks.noManager', primitive.id, use],
          `${use} requires a lock manager, but none is configured`,
          advice,
        ),
  ];
}

export interface DrbdSettings {
  /** The major version of the kernel module: 8 or 9. */
  readonly major: number;
  /** The output of `drbdadm dump-xml`. */
  readonly xml: string;
}

/**
 * @param settingsIn Returns this machine's DRBD settings, from the given file if the resource names one, or undefined
 * if they are not available.
 */
export const lintDrbd = (
  primitives: readonly Primitive[],
  settingsIn: (file: string | undefined) => DrbdSettings | undefined,
): readonly Finding[] =>
  primitives.flatMap(({ id, agent, parameters }) => {
    const settings = traitsOf(agent).storage === 'drbd-device' ? settingsIn(values(parameters, 'drbdconf')) : undefined;
    const options = settings && optionsOf(settings.xml, values(parameters, 'drbd_resource'));
    if (settings === undefined || options === undefined) return [];
    const found: Finding[] = [];
    if ((options.get('fencing') ?? 'dont-care') === 'dont-care' && (options.get('quorum') ?? 'off') === 'off')
      found.push(
        hazard(
          ['drbd.noFencing', id],
          'DRBD has neither fencing nor quorum configured, so a replica with stale data may be promoted',
          'set fencing resource-and-stonith and the handlers shown in examples/drbd/db.res',
        ),
      );
    if (settings.major >= 9 && options.get('fence-peer')?.includes('crm-fence-peer.sh') === true)
      found.push(
        hazard(
          ['drbd.oldHandler', id],
          `crm-fence-peer.sh is the handler for DRBD 8, but this is DRBD ${settings.major}`,
          'use crm-fence-peer.9.sh and crm-unfence-peer.9.sh',
        ),
      );
    if (isYes(options.get('allow-two-primaries')) && !primitives.some((one) => lockUse(one) !== undefined))
      found.push(
        hazard(
          ['drbd.twoPrimaries', id],
          'DRBD allows two primaries, but no cluster file system or lvmlockd coordinates their writes',
          'remove allow-two-primaries, unless it is needed for live migration of virtual machines',
        ),
      );
    return found;
  });

/** Returns a DRBD resource's options merged over the common section, or undefined if the resource does not exist. */
function optionsOf(xml: string, resource: string | undefined): ReadonlyMap<string, string> | undefined {
  const tree = parseTree(xml);
  const sections = tree.ok ? tree.value.children : [];
  const own = sections.find(({ name, attributes }) => name === 'resource' && attributes['name'] === resource);
  const within = ({ name, attributes, children }: Element): readonly (readonly [string, string])[] =>
    name === 'option' ? [[attributes['name'] ?? '', attributes['value'] ?? 'yes']] : children.flatMap(within);
  return own && new Map([...sections.filter(({ name }) => name === 'common'), own].flatMap(within));
}
