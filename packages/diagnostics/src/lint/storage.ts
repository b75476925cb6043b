/** Traps in shared storage: locks that nobody manages, and DRBD that may promote old data. */
import { type Element, parseTree, type Primitive } from '@systole/cib';
import { clusterOptionsOf } from '@systole/language/cluster-options';
import type { Item } from '@systole/language/items';
import { type Finding, isYes, values } from './finding.ts';

const warning = (id: string, text: string, advice: string): Finding => ({
  level: 'warning',
  id,
  text: `${id}: ${text}`,
  advice,
});

/** What it takes locks for in the kernel's lock manager, if it does. */
function lockUse({ agent, parameters }: Primitive): string | undefined {
  if (agent?.type === 'lvmlockd') return agent.type;
  if (agent?.type !== 'Filesystem' || values(parameters, 'options')?.includes('lock_nolock') === true) return undefined;
  return ['gfs2', 'ocfs2'].find((type) => type === values(parameters, 'fstype'));
}

export function sharedLocks(items: readonly Item[], primitives: readonly Primitive[]): readonly Finding[] {
  const manager = primitives.find(({ agent }) => agent?.type === 'controld');
  if (manager === undefined) return primitives.flatMap(withoutManager);
  const { id, parameters } = manager;
  const found: Finding[] = [];
  if (!clusterOptionsOf(items).get('fencing-enabled') && !isYes(values(parameters, 'allow_stonith_disabled')))
    found.push(
      warning(
        id,
        'the lock manager does not start while fencing is off',
        'set up fencing first: docs/how-to/fencing.md',
      ),
    );
  if (clusterOptionsOf(items).get('no-quorum-policy') === 'stop')
    found.push(
      warning(
        id,
        'without quorum what uses its locks is stopped, and that stop may wait for locks until it fails',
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
      ? warning(
          primitive.id,
          'without a lock manager OCFS2 needs o2cb, which resets nodes by a membership of its own',
          `${advice}, and say tunefs.ocfs2 --update-cluster-stack`,
        )
      : warning(primitive.id, `${use} needs a lock manager, and none is configured`, advice),
  ];
}

export interface DrbdSettings {
  /** Of the kernel's module: 8 or 9. */
  readonly major: number;
  /** What `drbdadm dump-xml` prints. */
  readonly xml: string;
}

/** `settingsIn`: of this machine, by DRBD's file where a resource names one; undefined where DRBD does not tell. */
export const lintDrbd = (
  primitives: readonly Primitive[],
  settingsIn: (file: string | undefined) => DrbdSettings | undefined,
): readonly Finding[] =>
  primitives.flatMap(({ id, agent, parameters }) => {
    const settings = agent?.type === 'drbd' ? settingsIn(values(parameters, 'drbdconf')) : undefined;
    const options = settings && optionsOf(settings.xml, values(parameters, 'drbd_resource'));
    if (settings === undefined || options === undefined) return [];
    const found: Finding[] = [];
    if ((options.get('fencing') ?? 'dont-care') === 'dont-care' && (options.get('quorum') ?? 'off') === 'off')
      found.push(
        warning(
          id,
          'DRBD has neither fencing nor quorum: a copy that is behind may be promoted',
          'give it fencing resource-and-stonith and the handlers of examples/drbd/db.res',
        ),
      );
    if (settings.major >= 9 && options.get('fence-peer')?.includes('crm-fence-peer.sh') === true)
      found.push(
        warning(
          id,
          `crm-fence-peer.sh is the handler of DRBD 8, and this is DRBD ${settings.major}`,
          'use crm-fence-peer.9.sh and crm-unfence-peer.9.sh',
        ),
      );
    if (isYes(options.get('allow-two-primaries')) && !primitives.some((one) => lockUse(one) !== undefined))
      found.push(
        warning(
          id,
          'DRBD allows two primaries, and no cluster file system or lvmlockd orders their writes',
          'take allow-two-primaries out, unless virtual machines migrate on it',
        ),
      );
    return found;
  });

/** Those of the resource over the common ones; undefined if there is no such resource. */
function optionsOf(xml: string, resource: string | undefined): ReadonlyMap<string, string> | undefined {
  const tree = parseTree(xml);
  const sections = tree.ok ? tree.value.children : [];
  const own = sections.find(({ name, attributes }) => name === 'resource' && attributes['name'] === resource);
  const within = ({ name, attributes, children }: Element): readonly (readonly [string, string])[] =>
    name === 'option' ? [[attributes['name'] ?? '', attributes['value'] ?? 'yes']] : children.flatMap(within);
  return own && new Map([...sections.filter(({ name }) => name === 'common'), own].flatMap(within));
}
