/** Creates versions on this node: for a command, and from the changes that a deploy or an upgrade has made on all nodes. */
import { randomUUID } from 'node:crypto';
import type { FilesToPublish, KeptVersion, NewVersion, NewVersionRequest } from '@systole/api';
import { diff, versionsOf } from '@systole/cib';
import { clusterAuthor, sharesRollouts } from '@systole/crm';
import { indented, listed, SystoleError } from '@systole/kernel';
import { deleteArchive, packArchive, storeArchive, versionOf } from '@systole/machine/versions/archives';
import type { NewFiles } from '@systole/procedures/task';
import { definitionOf } from '@systole/services/definition/stored';
import { type Adoption, adoptionsDue } from '@systole/services/keeper/adoption';
import { keepsDataOn } from '@systole/services/keeper/kept-data';
import type { View } from '@systole/services/keeper/node-keeper';
import { planRollout } from '@systole/services/keeper/plan-rollout';
import { serviceNamed } from '@systole/services/parts';
import { beginProcedure } from '@systole/services/steps/turn';
import { describeKept } from '@systole/services/versions/kept';
import { testedServices } from '@systole/services/versions/tested-services';
import type { Backend } from '../../http/request/backend.ts';
import type { ActionParts } from './version-actions.ts';

const createTimeoutMs = 100_000;
/** An adoption fails if a standby check does, which needs an operator. */
const adoptionRetryMs = 3_600_000;

interface MakerParts extends ActionParts, Pick<Backend, 'now'> {
  readonly state: string;
}

export class VersionMaker {
  readonly #parts: MakerParts;
  /** By service, the latest adoption that has begun. */
  readonly #adopted = new Map<string, Adoption & { readonly at: number }>();

  constructor(parts: MakerParts) {
    this.#parts = parts;
  }

  /** @throws SystoleError `refused` if the files cannot be published. */
  async create({ name, others = [], files, release, isDryRun = false }: NewVersionRequest): Promise<NewVersion> {
    const { node, state } = this.#parts;
    if ((others.length > 0 || release?.once !== undefined) && !node.controller.supports(sharesRollouts))
      throw new SystoleError(
        'refused',
        `${others.length > 0 ? `changing ${name} together with ${others.join(', ')}` : '--once'} requires that all nodes are upgraded`,
      );
    if (files !== undefined) {
      const created = await (files.restores === undefined ? this.#files(name, files) : this.#restoring(name, files));
      return isDryRun ? await this.#rehearsed(name, created) : created;
    }
    if (release === undefined) throw new SystoleError('invalid', 'specify files or a release');
    const [{ configuration }, services] = [node.cib, [name, ...others]];
    const parts = services.map((one) => serviceNamed(configuration, one));
    const tested = testedServices(configuration, parts, release.test ?? '');
    const bytes = packArchive({ release: { ...release, ...(others.length > 0 && { services, tested }) } });
    const untested = services.filter((one) => !tested.includes(one));
    const warnings = untested.map(
      (one) =>
        `${one} does not serve the URL of --test, so on a node without ${tested.join(' or ')}, only its health check verifies it`,
    );
    if (!isDryRun) await storeArchive(state, bytes);
    return { version: versionOf(bytes), changes: [], warnings };
  }

  /** Begins the next adoption that is due. Another procedure may take the turn first, and it is then due again later. */
  async adopt(view: () => View): Promise<void> {
    const { node, request, now } = this.#parts;
    const isNew = ({ service, current, digest }: Adoption): boolean => {
      const last = this.#adopted.get(service);
      return last?.current !== current || last.digest !== digest || now() - last.at > adoptionRetryMs;
    };
    const adoption = adoptionsDue(view().cib, node.self).find(isNew);
    if (adoption === undefined) return;
    const { service: name, current, digest } = adoption;
    this.#adopted.set(name, { ...adoption, at: now() });
    const { files: paths = [] } = definitionOf(node.cib.configuration, name);
    const { version } = await this.#files(name, { paths, read: [], adopts: digest });
    const { cib, present } = view();
    const isStillDue = adoptionsDue(cib, node.self).some((one) => one.service === name && one.current === current);
    if (!isStillDue) return void this.#adopted.delete(name);
    const service = serviceNamed(cib.configuration, name);
    const rollout = planRollout(cib, present, service, { kind: 'files', version, isAdopted: true });
    const command = `publish the files of ${name} that a deploy or an upgrade has changed`;
    const claim = { kind: 'service-publish', node: node.self, command, input: { rollout } };
    const author = { runId: randomUUID(), user: clusterAuthor, holder: node.self };
    const change = diff(cib, beginProcedure(cib, claim, author, present));
    const answer = await request({ type: 'change', change, user: clusterAuthor, command, ifEpoch: cib.version.epoch });
    if (answer.ok) return;
    if (answer.code !== 'conflict') throw new Error(`cannot ${command}: ${answer.message}`);
    this.#adopted.delete(name);
  }

  /** Asks the members what they would object to, and leaves no archive behind. */
  async #rehearsed(name: string, created: NewVersion): Promise<NewVersion> {
    const { node, state, transfer } = this.#parts;
    try {
      const isNeeded = created.changes.length > 0 && node.controller.supports(sharesRollouts);
      const replies = isNeeded ? await transfer.rehearseEverywhere(name, created.version) : [];
      const objections = replies.flatMap(({ node: member, versionPart: { objection: text } = {} }) =>
        text === undefined ? [] : { node: member, text },
      );
      const silent = node.controller.state.members
        .map((member) => member.name)
        .filter((member) => created.changes.length > 0 && !replies.some((one) => one.node === member));
      const warnings = silent.length === 0 ? [] : [`the files on ${listed(silent)} could not be compared in advance`];
      return { ...created, objections, warnings };
    } finally {
      await deleteArchive(state, created.version);
    }
  }

  async #files(name: string, request: Omit<NewFiles, 'current' | 'origin' | 'keepsData'>): Promise<NewVersion> {
    const { node, tasks, wall } = this.#parts;
    const { configuration } = node.cib;
    const current = versionsOf(configuration).get(name)?.files;
    const input = {
      ...request,
      current,
      origin: { node: node.self, createdAt: Math.round(wall()) },
      keepsData: keepsDataOn(configuration, name, node.self),
    };
    return await tasks.query<NewVersion>({ name: 'version-create', input }, createTimeoutMs).catch((error: unknown) => {
      throw new SystoleError('refused', `on ${node.self}, ${(error as Error).message}`);
    });
  }

  async #restoring(name: string, files: FilesToPublish): Promise<NewVersion> {
    const { node, tasks, transfer } = this.#parts;
    const fetch = (version: string): Promise<void> =>
      transfer.fetch(version).catch((error: unknown) => {
        throw new SystoleError('refused', (error as Error).message);
      });
    const [own, current] = [name, files.restoresFrom ?? name].map(
      (one) => versionsOf(node.cib.configuration).get(one)?.files,
    );
    if (own === undefined || current === undefined) throw new SystoleError('refused', `${name} has no published files`);
    for (const one of [own, current]) await fetch(one);
    const kept = await tasks.query<readonly KeptVersion[]>({ name: 'version-kept', input: { version: current } });
    const { version } =
      (files.restores === 'previous' ? kept[1] : kept.find((one) => one.version === files.restores)) ?? {};
    if (version === undefined)
      throw new SystoleError(
        'notFound',
        `${name} has no ${files.restores === 'previous' ? 'previous version' : 'such version'}; these are kept:${indented(describeKept(kept))}`,
      );
    await fetch(version);
    return { ...(await this.#files(name, { ...files, restores: version })), restored: version, kept };
  }
}
