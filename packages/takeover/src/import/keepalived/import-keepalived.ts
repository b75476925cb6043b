/** Translates the keepalived configurations of all nodes into one Systole configuration. It does no I/O of its own. */
import { Output } from '../output.ts';
import { type ImportResult, malformed, Report } from '../report.ts';
import { writeDirectors } from '../ruleset.ts';
import { type FailoverResource, writeFailover } from './failover.ts';
import { type Instance, readInstances } from './instances.ts';
import { writeMail } from './mail.ts';
import { failoverUnits } from './pairing.ts';
import { type Files, preprocess } from './preprocess.ts';
import { inspectScripts } from './script-files.ts';
import { Directive, parse } from './syntax.ts';
import type { Definitions } from './trackers.ts';
import { reportUnused } from './unused.ts';
import { readVirtualServers, syncParameters } from './virtual-servers.ts';

export interface KeepalivedNode {
  readonly node: string;
  /** The main configuration file. */
  readonly path: string;
  readonly files: Files;
}

export interface KeepalivedImport extends ImportResult {
  readonly resources: readonly FailoverResource[];
  /** The addresses for `cluster init --peers`. Empty if keepalived uses multicast. */
  readonly peers: readonly string[];
}

interface ParsedNode extends Definitions {
  readonly node: string;
  readonly files: Files;
  readonly instances: readonly Instance[];
}

/** @throws SystoleError `invalid`, with the file and line, if a file is malformed. */
export function importKeepalived(inputs: readonly KeepalivedNode[]): KeepalivedImport {
  const report = new Report();
  const nodes = inputs.map((input) => parseNode(input, report));
  const names = nodes.map(({ node }) => node);
  const instances = nodes.flatMap((node) => node.instances);
  const isAlone = nodes.length === 1;
  const output = new Output(isAlone ? [] : names);

  const resources = writeFailover(failoverUnits(instances, names), isAlone, output);
  const directors = writeLoadBalancer(nodes, resources, output);
  const unusable = report.findings.find(({ text }) => text.startsWith('virtual_server is ignored'));
  if (resources.length + directors.length === 0 && unusable !== undefined)
    throw malformed(unusable, `there is nothing to import: ${unusable.text}`);
  writeMail(nodes, output);
  const peers = reportCluster(instances, names);
  for (const { root, files } of nodes) {
    inspectScripts(root, files);
    reportUnused(root);
  }
  return { configuration: output.finish(), findings: report.findings, resources, peers };
}

function parseNode({ node, path, files }: KeepalivedNode, report: Report): ParsedNode {
  const root = parse(path, preprocess(path, node, files, report), report);
  if (!root.children.some(({ keyword }) => keyword === 'vrrp_instance' || keyword === 'virtual_server')) {
    const missing = report.findings.find(({ head, file }) => head === 'lost' && file === path);
    throw malformed(
      missing ?? root,
      missing?.text ?? `no vrrp_instance or virtual_server found for ${node}; is this a keepalived configuration file?`,
    );
  }
  const globals = new Directive(root, ['global_defs'], report);
  globals.children.push(...root.all('global_defs').flatMap(({ children }) => children));
  return { node, files, root, globals, instances: readInstances(node, { root, globals }) };
}

/** @returns the ids of the clones that have the virtual servers. */
function writeLoadBalancer(
  nodes: readonly ParsedNode[],
  resources: readonly FailoverResource[],
  output: Output,
): readonly string[] {
  const byNode = <T>(read: (node: ParsedNode) => T | undefined): ReadonlyMap<string, T> =>
    new Map(
      nodes.flatMap((node) => {
        const parameters = read(node);
        return parameters === undefined ? [] : [[node.node, parameters] as const];
      }),
    );
  const directors = writeDirectors(byNode(readVirtualServers), output);
  for (const clone of directors) {
    for (const { id } of resources) {
      // The reverse order matters too: a director that has the address but no rules resets its clients' connections.
      output.statement(`order ${output.id(`ipvs-before-${id}`)} Optional: ${clone} ${id}`);
    }
  }
  const sync = byNode((node) =>
    syncParameters(node, (name) => node.instances.find((one) => one.name === name)?.router.split(' ')[0]),
  );
  if (sync.size > 0) {
    output.section('Connection synchronization');
    output.cloned(output.id('ipvs-sync'), 'ipvs-sync', sync);
  }
  return directors;
}

/** Reports how to form the cluster and what it guarantees. @returns the unicast addresses of the nodes. */
function reportCluster(instances: readonly Instance[], nodes: readonly string[]): readonly string[] {
  const [first] = instances;
  if (first === undefined) return [];
  const { source } = first;
  // Instances may use different networks, and the cluster needs only one.
  const unicast = instances.filter((instance) => instance.unicast.length > 0);
  const peers = [
    ...new Set(unicast.filter(({ router }) => router === unicast[0]?.router).flatMap((one) => one.unicast)),
  ];
  const members = nodes.length === 1 ? [...nodes, 'OTHER_NODE'] : nodes;
  const addresses = peers.length < members.length ? ['ADDRESS', ...peers] : peers;
  const options = `--nodes ${members.join(',')}${members.length === 2 ? ' --two-node' : ''}${peers.length > 0 ? ` --peers ${addresses.join(',')}` : ''}`;
  source.report.add(
    'known',
    source,
    `firewalls must allow UDP port 5405${peers.length > 0 ? '' : ' and multicast'} between the nodes, instead of VRRP. Create the cluster with: systole cluster init --name NAME --address ADDRESS ${options}`,
  );
  source.report.add(
    'known',
    source,
    'a healthy node takes the address within a second. While the nodes cannot reach each other, or one hangs, both may have it. Within a second of reconnecting, one has it and has announced it. Do not protect data this way',
  );
  return peers;
}
