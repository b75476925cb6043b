/** Large clusters in which many things are in trouble at once, as XML that Pacemaker can read too. */

/** The time for which the clusters are generated, in milliseconds since the Unix epoch. */
export const badStateTime = Date.UTC(2026, 6, 1);

const failedAt = badStateTime / 1000 - 100;
const agent = 'class="ocf" provider="heartbeat" type="Dummy"';
/** The digest of an empty list of parameters. */
const digest = 'f2317cad3d54cec5d7d7aa7d0bf35cf8';

type Pairs = Readonly<Record<string, string | number | boolean>>;

const pairsOf = (owner: string, pairs: Pairs): string =>
  Object.entries(pairs)
    .map(([name, value], at) => `<nvpair id="${owner}-${at}" name="${name}" value="${value}"/>`)
    .join('');

const block = (tag: string, id: string, pairs: Pairs): string =>
  Object.keys(pairs).length === 0 ? '' : `<${tag} id="${id}">${pairsOf(id, pairs)}</${tag}>`;

const meta = (owner: string, pairs: Pairs): string => block('meta_attributes', `${owner}-meta`, pairs);

/** Nodes are given by their numbers. A resource is stopped on every node that is not mentioned. */
interface Condition {
  readonly runsOn?: readonly number[];
  readonly promotedOn?: number;
  readonly isUnhealthy?: boolean;
  readonly failedOn?: readonly number[];
}

export class TroubledCluster {
  readonly nodes: readonly number[];
  readonly options: Record<string, string> = { 'stonith-enabled': 'false' };
  /** If it is set, every node has this much CPU capacity, and each primitive needs 1. */
  capacity: number | undefined;
  hasQuorum = true;
  readonly #resources: string[] = [];
  readonly #constraints: string[] = [];
  readonly #status: readonly { readonly attributes: Record<string, string | number>; readonly history: string[] }[];
  #calls = 0;

  constructor(nodes: number) {
    this.nodes = Array.from({ length: nodes }, (_, node) => node);
    this.#status = this.nodes.map(() => ({ attributes: {}, history: [] }));
  }

  add(id: string, condition: Condition, settings: Pairs = {}): this {
    this.#resources.push(this.#primitive(id, condition, settings));
    return this;
  }

  /** Its health check has failed on every node, and its last copy is still running. */
  addUnhealthy(id: string, node: number): this {
    return this.add(id, { runsOn: [node], isUnhealthy: true, failedOn: this.nodes });
  }

  addGroup(id: string, members: Readonly<Record<string, Condition>>, settings: Pairs = {}): this {
    const primitives = Object.entries(members).map(([name, condition]) => this.#primitive(name, condition, {}));
    this.#resources.push(`<group id="${id}">${meta(id, settings)}${primitives.join('')}</group>`);
    return this;
  }

  /**
   * A mirror on two nodes, whose primary a group and an address follow. The group's application has failed on the
   * given nodes. Infinite stickiness keeps the primary where it is, so only a repair can move it.
   */
  addFailedStack(id: string, [home, peer]: readonly [number, number], failedOn: readonly number[]): this {
    const settings = { 'resource-stickiness': 'INFINITY', 'migration-threshold': 1, 'self-healing': false };
    const mirror = this.#primitive(`${id}-mirror`, { runsOn: [home, peer], promotedOn: home }, {});
    const limits = { ...settings, promotable: true, 'clone-max': 2 };
    this.#resources.push(`<clone id="${id}-mirrors">${meta(`${id}-mirrors`, limits)}${mirror}</clone>`);
    const elsewhere = [home, peer].map(
      (node) => `<expression id="${id}-not-${node}" attribute="#uname" operation="ne" value="n${node + 1}"/>`,
    );
    const rule = `<rule id="${id}-elsewhere" score="-INFINITY">${elsewhere.join('')}</rule>`;
    this.#constraints.push(`<rsc_location id="${id}-disks" rsc="${id}-mirrors">${rule}</rsc_location>`);
    this.addGroup(id, { [`${id}-files`]: { runsOn: [home] }, [`${id}-app`]: { failedOn } }, settings);
    this.add(`${id}-address`, { runsOn: [home] }, settings);
    for (const dependent of [id, `${id}-address`])
      this.constrain(
        'colocation',
        `rsc="${dependent}" with-rsc="${id}-mirrors" with-rsc-role="Promoted" score="INFINITY"`,
      );
    return this.constrain('order', `first="${id}-mirrors" first-action="promote" then="${id}" then-action="start"`);
  }

  constrain(kind: 'order' | 'colocation' | 'location', attributes: string): this {
    this.#constraints.push(`<rsc_${kind} id="constraint-${this.#constraints.length}" ${attributes}/>`);
    return this;
  }

  order(first: string, then: string): this {
    return this.constrain('order', `first="${first}" then="${then}"`);
  }

  colocate(dependent: string, primary: string): this {
    return this.constrain('colocation', `rsc="${dependent}" with-rsc="${primary}" score="INFINITY"`);
  }

  /** The lost node is down, and its history has been erased. */
  toXml(lost?: number): string {
    const capacity = this.capacity === undefined ? {} : { cpu: this.capacity };
    const options = { ...this.options, ...(this.capacity !== undefined && { 'placement-strategy': 'balanced' }) };
    const nodes = this.nodes.map(
      (node) => `<node id="${node + 1}" uname="n${node + 1}">${block('utilization', `u${node}`, capacity)}</node>`,
    );
    const states = this.#status.map(({ attributes, history }, node) => {
      const names = `id="${node + 1}" uname="n${node + 1}"`;
      if (node === lost) return `<node_state ${names} in_ccm="false" crmd="offline" join="down" expected="down"/>`;
      return (
        `<node_state ${names} in_ccm="true" crmd="online" join="member" expected="member">` +
        `<transient_attributes id="${node + 1}">${block('instance_attributes', `s${node}`, attributes)}</transient_attributes>` +
        `<lrm id="${node + 1}"><lrm_resources>${history.join('')}</lrm_resources></lrm></node_state>`
      );
    });
    return (
      `<cib have-quorum="${Number(this.hasQuorum)}" dc-uuid="1" validate-with="pacemaker-3.9" epoch="1" admin_epoch="0" ` +
      `num_updates="0" execution-date="${badStateTime / 1000}"><configuration>` +
      `<crm_config>${block('cluster_property_set', 'options', options)}</crm_config><nodes>${nodes.join('')}</nodes>` +
      `<resources>${this.#resources.join('')}</resources><constraints>${this.#constraints.join('')}</constraints>` +
      `<rsc_defaults>${meta('defaults', { 'self-healing': true, 'resource-stickiness': 100 })}</rsc_defaults>` +
      `</configuration><status>${states.join('')}</status></cib>\n`
    );
  }

  #primitive(id: string, { runsOn = [], promotedOn, isUnhealthy, failedOn = [] }: Condition, settings: Pairs): string {
    for (const [node, { attributes, history }] of this.#status.entries()) {
      const records: string[] = [];
      const record = (name: string, operation: string, code: number, health = ''): unknown =>
        records.push(
          `<lrm_rsc_op id="${id}_${name}_0" operation="${operation}" interval="0" call-id="${++this.#calls}" ` +
            `rc-code="${code}" op-status="0" last-rc-change="${failedAt}" transition-key="1:1:0:x" ` +
            `transition-magic="0:${code};1:1:0:x" op-digest="${digest}"${health && ` systole-health="${health}"`}/>`,
        );
      if (failedOn.includes(node)) {
        record('last_failure', 'start', 1, isUnhealthy === true ? 'not-ready' : '');
        attributes[`fail-count-${id}#start_0`] = 'INFINITY';
        attributes[`last-failure-${id}#start_0`] = failedAt;
      }
      if (!runsOn.includes(node)) record('last', 'stop', 0);
      else record('last', node === promotedOn ? 'promote' : 'start', 0, isUnhealthy === true ? 'unhealthy' : '');
      if (promotedOn !== undefined && runsOn.includes(node)) attributes[`master-${id}`] = 100;
      history.push(`<lrm_resource id="${id}" ${agent}>${records.join('')}</lrm_resource>`);
    }
    const needs = block('utilization', `${id}-needs`, this.capacity === undefined ? {} : { cpu: 1 });
    return `<primitive id="${id}" ${agent}>${meta(id, settings)}${needs}</primitive>`;
  }
}

/** Adds about `count` primitives. */
type Fill = (cluster: TroubledCluster, count: number) => void;

function each(cluster: TroubledCluster, count: number, add: (id: string, node: number, at: number) => unknown): void {
  for (let at = 0; at < count; at++) add(`app${at}`, at % cluster.nodes.length, at);
}

const unhealthy: Fill = (cluster, count) => each(cluster, count, (id, node) => cluster.addUnhealthy(id, node));

export const badStates = {
  healthy: (cluster, count) => each(cluster, count, (id, node) => cluster.add(id, { runsOn: [node] })),
  'tenth-unhealthy': (cluster, count) =>
    each(cluster, count, (id, node, at) =>
      at % 10 === 0 ? cluster.addUnhealthy(id, node) : cluster.add(id, { runsOn: [node] }),
    ),
  'all-unhealthy': unhealthy,
  'half-waiting': (cluster, count) => {
    cluster.add('queue', {}, { 'target-role': 'Stopped' });
    each(cluster, count, (id, node, at) =>
      at % 2 === 0 ? cluster.addUnhealthy(id, node) : cluster.add(id, {}).order('queue', id),
    );
  },
  /** Every other stack has failed on both its nodes, so that none of its trials can succeed. */
  'failed-stacks': (cluster, count) =>
    each(cluster, count / 4, (id, home, at) => {
      const peer = (home + 1) % cluster.nodes.length;
      cluster.addFailedStack(id, [home, peer], at % 2 === 0 ? [home] : [home, peer]);
    }),
  'all-down': (cluster, count) => each(cluster, count, (id) => cluster.add(id, { failedOn: cluster.nodes })),
  'unhealthy-after-database': (cluster, count) => {
    cluster.add('database', { runsOn: [0] });
    each(cluster, count, (id, node) => cluster.addUnhealthy(id, node).order('database', id));
  },
  'unhealthy-with-database': (cluster, count) => {
    cluster.add('database', { runsOn: [0] });
    each(cluster, count, (id) => cluster.addUnhealthy(id, 0).order('database', id).colocate(id, 'database'));
  },
  'down-with-database': (cluster, count) => {
    cluster.add('database', { runsOn: [0] });
    each(cluster, count, (id) =>
      cluster.add(id, { failedOn: cluster.nodes }).order('database', id).colocate(id, 'database'),
    );
  },
  'unhealthy-short-of-capacity': (cluster, count) => {
    cluster.capacity = Math.ceil(count / cluster.nodes.length);
    unhealthy(cluster, count);
  },
  'groups-without-quorum': (cluster, count) => {
    cluster.hasQuorum = false;
    each(cluster, count / 4, (id, node) =>
      cluster.addGroup(id, Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [id + name, { runsOn: [node] }]))),
    );
  },
} satisfies Readonly<Record<string, Fill>>;

export type BadState = keyof typeof badStates;

export function inBadState(state: BadState, nodes: number, count: number): TroubledCluster {
  const cluster = new TroubledCluster(nodes);
  badStates[state](cluster, count);
  return cluster;
}
