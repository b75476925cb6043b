/**
 * The cluster, as a replicated database's agent sees it. Announcements and reports are the transient node attributes `NAME-position` and
 * `replication-NAME`.
 */
import { existsSync } from 'node:fs';
import type { Copies, CopiesRequest } from '../../src/replication/copy-record.ts';
import type { Cluster, Steps, View } from '../../src/replication/member.ts';
import {
  type Announcement,
  formatAnnouncement,
  parseAnnouncement,
  replicationRecordOf,
} from '../../src/replication/record.ts';
import type { AgentCall } from '../../src/resident.ts';
import { accessCopies, runTool, socketOf } from './daemon.ts';
import { awaiting } from './steps.ts';

/** Stands for a node in a rehearsal, which needs no daemon. */
export const loopback = '127.0.0.1';

/** The exit code of a query for an attribute that no node has. */
const noSuchAttribute = 105;

/** Each member's address on its first link, from the keys of `corosync-cmapctl`. A node that has never been seen may have none. */
function parseAddresses(keys: string): ReadonlyMap<string, string> {
  const names = new Map(keys.matchAll(/^(\S+)\.name \(str\) = (.+)$/gmu).map(([, key = '', name = '']) => [key, name]));
  if (names.size === 0) throw new Error("cannot parse the cluster's list of nodes");
  const addresses = new Map<string, string>();
  for (const [, key = '', address = ''] of keys.matchAll(/^(\S+)\.ring\d+_addr \(str\) = (.+)$/gmu))
    addresses.getOrInsert(names.get(key) ?? key, address);
  return addresses;
}

export class ClusterTools implements Cluster {
  readonly #call: AgentCall;
  readonly #resource: string;
  #addresses: ReadonlyMap<string, string> | undefined;

  constructor(call: AgentCall, resource: string) {
    this.#call = call;
    this.#resource = resource;
  }

  /** An agent must also be able to check and stop its server without a daemon. */
  get isAvailable(): boolean {
    return existsSync(socketOf(this.#call));
  }

  /** Returns the output, or undefined after it has logged a failure. */
  async #run(argv: readonly string[], toleratedCode = 0): Promise<string | undefined> {
    const { code, output, errors } = await runTool(this.#call, argv);
    if (code === 0 || code === toleratedCode) return output.trim();
    this.#call.log(`${argv[0]}: ${errors || `exit code ${code}`}`);
    return undefined;
  }

  async #write(...argv: readonly string[]): Promise<boolean> {
    return (await this.#run(argv)) !== undefined;
  }

  async #read(argv: readonly string[], toleratedCode?: number): Promise<string> {
    const output = await this.#run(argv, toleratedCode);
    if (output === undefined) throw new Error('cannot read the replication state from the cluster');
    return output;
  }

  /**
   * A member's IP address on the cluster's first link, so that replication does not depend on DNS. It is read once in each action.
   * A remote node is on no link, and is reached by its name.
   */
  async addressOf(node: string): Promise<string> {
    if (node === loopback) return node;
    this.#addresses ??= parseAddresses(await this.#read(['corosync-cmapctl', 'nodelist.node.']));
    return this.#addresses.get(node) ?? node;
  }

  /** A transient attribute, by node. */
  async values(name: string): Promise<ReadonlyMap<string, string>> {
    const output = await this.#read(['attrd_updater', '-Q', '-A', '-n', name], noSuchAttribute);
    return new Map(output.matchAll(/ host="(.*?)" value="(.+)"$/gmu).map(([, node = '', value = '']) => [node, value]));
  }

  setValue(name: string, value: string | undefined): Promise<boolean> {
    return this.#write('attrd_updater', '-n', name, ...(value === undefined ? ['-D'] : ['-U', value]));
  }

  /** A primary is recorded before it announces itself, so the record is read last. */
  async view(): Promise<View> {
    const [positions, reports] = await Promise.all([
      this.values(`${this.#resource}-position`),
      this.values(`replication-${this.#resource}`),
    ]);
    const announcements = new Map<string, Announcement>();
    for (const [node, text] of positions) {
      const announcement = parseAnnouncement(text);
      if (announcement !== undefined) announcements.set(node, announcement);
    }
    const stored = (await accessCopies(this.#call, { resource: this.#resource }))?.record;
    if (stored === undefined) throw new Error('cannot read the replication state from the cluster');
    return { stored, record: replicationRecordOf(stored), announcements, reports };
  }

  read(): Steps<View> {
    return awaiting(this.view());
  }

  copies(replace?: CopiesRequest['replace']): Steps<Copies | undefined> {
    return awaiting(accessCopies(this.#call, { resource: this.#resource, ...(replace && { replace }) }));
  }

  announce(announcement: Announcement | undefined): Steps<boolean> {
    return awaiting(this.setValue(`${this.#resource}-position`, announcement && formatAnnouncement(announcement)));
  }

  setScore(score: number | undefined): Steps<boolean> {
    const change = score === undefined ? ['-D'] : ['-v', String(score).toUpperCase()];
    const instance = this.#call.environment['OCF_RESOURCE_INSTANCE'] ?? this.#resource;
    return awaiting(this.#write('crm_attribute', `--promotion=${instance}`, ...change));
  }

  report(state: string | undefined): Steps<boolean> {
    return awaiting(this.setValue(`replication-${this.#resource}`, state));
  }
}
