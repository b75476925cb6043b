/**
 * `systole cluster invite`, and the inviting node's side of a join: it runs `cluster add` for the new machine, and
 * `cluster remove` if the machine does not join after all.
 */
import type { Duplex } from 'node:stream';
import { allPrimitives, type Configuration, fenceDevicesIn } from '@systole/cib';
import { firewallAdvice } from '@systole/diagnostics/text/firewall';
import { sh, SystoleError } from '@systole/kernel';
import { endStandby } from '@systole/language/edits/edits';
import { changeMember, claimOf } from '@systole/procedures/members';
import { isOnline } from '@systole/procedures/run';
import { inviteOptions } from '../../options/cluster.ts';
import { changeConfiguration } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { DryRunStop } from '../../shell/dry-run.ts';
import { nodeFilePath } from '../../shell/node-file.ts';
import { clusterSettings, execute, startRun } from '../../shell/procedure.ts';
import { contactWith, Conversation, type Exchanges, type Request } from './enrollment.ts';
import { confirmDevices, unconfirmedDevices } from './fence-confirmation.ts';
import { localFirewallRules } from './firewall.ts';
import { newInvitation, readLifetime, readPort, writeInvitation } from './invitation.ts';
import { hostOf, type NodeFiles, PORT, readNode, tokenOf, watchdogOf, writeToken } from './join-token.ts';
import { checkNodeName, notesAfterJoin } from './member-steps.ts';
import { exposedLifetimeMs, revokeOffers, serveFromInput, startOffer } from './token-server.ts';

/** How long a new machine may take to start its daemon and to join. Other machines wait meanwhile. */
const clientTimeoutMs = 180_000;
/** How long this node may take to notice that the new one has joined or left. */
const noticeTimeoutMs = 15_000;

export async function invite(context: Context, args: readonly string[]): Promise<void> {
  const { values } = readCommandOptions(args, inviteOptions);
  const { token, expiresAt, text } = await openInvitation(context, readPort(values.port), values.expires);
  context.answer({ token, expiresAt }, text);
}

export async function openInvitation(
  context: Context,
  port: number,
  lifetime = '24h',
): Promise<{ readonly token: string; readonly expiresAt: string; readonly text: string }> {
  const lifetimeMs = readLifetime(lifetime);
  const node = await readNode(nodeFilePath(context));
  await checkInvitable(context, node);
  const invitation = newInvitation(hostOf(node), port, lifetimeMs);
  if (context.options.isDryRun) throw new DryRunStop();
  if ((await revokeOffers(node.file, port)) > 0)
    context.remark('the previous invitation on this port is no longer valid');
  await startOffer(node.file, { ...invitation, keyFile: node.keyFile, key: node.key });
  const rules = localFirewallRules(port);
  if (rules.length > 0) context.remark(`note: a firewall is active. ${firewallAdvice('this machine', port, rules)}`);
  const token = writeInvitation(invitation, 'enrolling');
  const text =
    `Keep this token secret. It is valid for ${lifetime}, or until this machine reboots; "systole cluster invite" prints a new one.\n` +
    `After its first use as an argument, it lasts at most ${exposedLifetimeMs / 60_000} minutes. Without the argument, the command prompts for it.\n` +
    `On each additional machine, run:\n  systole cluster join ${token}`;
  return { token, expiresAt: invitation.expiresAt, text };
}

/** Some settings name files or devices that each machine needs before its daemon starts. */
async function checkInvitable(context: Context, { settings }: NodeFiles): Promise<void> {
  const { isOverCorosync, quorum } = await clusterSettings(context);
  const device = settings.quorum?.device ?? {};
  const obstacle = [
    isOverCorosync === true && 'Corosync',
    settings.disks !== undefined && 'SBD disks',
    quorum.device === 'disk' && 'a witness disk',
    ('http_token' in device || 's3_credentials' in device) && 'a witness with credentials',
  ].find((one) => one !== false);
  if (obstacle !== undefined)
    throw new SystoleError(
      'refused',
      `this cluster uses ${obstacle}, so a new node needs manual steps; to list them, run: systole cluster add NODE ADDRESS`,
    );
}

/** The hidden command `cluster serve-token`. */
export const serve = (context: Context): Promise<void> =>
  serveFromInput((socket, onExposed) => admit(context, socket, onExposed));

async function admit(context: Context, socket: Duplex, onExposed: () => void): Promise<void> {
  const conversation = new Conversation(socket, clientTimeoutMs);
  const admission = new Admission(context);
  const respond = (request: Request): Promise<object> =>
    admission.handle(request).catch((error: unknown) => ({ error: (error as Error).message }));
  for (let request = await conversation.receive(); request !== undefined; request = await conversation.receive()) {
    if ('isTokenExposed' in request && request.isTokenExposed === true) onExposed();
    conversation.send(await respond(request as Request));
  }
  conversation.close();
  // Nobody is left to receive an error. The status shows the offline node or the failed procedure.
  await respond({ type: 'cancel' });
}

class Admission {
  readonly #context: Context;
  #node = '';
  /** Whether the node was added for this machine, and must be removed unless it joins. */
  #isPending = false;

  constructor(context: Context) {
    this.#context = context;
  }

  async handle(request: Request): Promise<object> {
    if (request.type === 'devices') return { devices: await this.#unconfirmedDevices(request.node) };
    if (request.type === 'add') return await this.#add(request);
    if (request.type === 'diagnose') return await this.#diagnose();
    return await (request.type === 'complete' ? this.#complete() : this.#cancel());
  }

  async #unconfirmedDevices(node: string): Promise<readonly string[]> {
    return unconfirmedDevices(await this.#context.client.cib(), node, Date.now());
  }

  async #add({ node, addresses, trustsDevices }: Exchanges['add']['request']): Promise<Exchanges['add']['response']> {
    const context = this.#context;
    checkNodeName(node);
    const file = nodeFilePath(context);
    await checkInvitable(context, await readNode(file));
    const [status, { links }] = await Promise.all([context.client.status(), clusterSettings(context)]);
    if (addresses.length !== links.length)
      throw new SystoleError(
        'refused',
        `the cluster has ${links.length} links; give --address one address for each, separated by commas`,
      );
    const listed = status.nodes.find(({ name }) => name.toLowerCase() === node.toLowerCase());
    // `cluster add` and `cluster replace` leave a node offline and in standby.
    if (listed !== undefined && (listed.state === 'online' || listed.standby !== true))
      throw new SystoleError(
        'refused',
        sh`the cluster already has a node named ${listed.name}; choose another name with --node NAME. If this machine replaces it, first run this on ${status.node}: systole cluster replace ${listed.name}`,
      );
    const request = { kind: 'add', node, addresses, mayDrain: false } as const;
    const remedy = `run this on a cluster node: systole ${claimOf(request).command} --trust-fence-devices`;
    if (trustsDevices !== true) await confirmDevices(context, node, await this.#unconfirmedDevices(node), remedy);
    this.#node = node;
    this.#isPending = listed === undefined;
    await execute(context, changeMember(startRun(context), request));
    const files = await readNode(file);
    const token = writeToken({ ...tokenOf(files), ...watchdogOf(files), isEstablished: true });
    const online = status.nodes.filter(({ kind, state }) => kind === 'member' && state === 'online');
    return { token, inviter: status.node, online: online.map(({ name }) => name) };
  }

  async #diagnose(): Promise<Exchanges['diagnose']['response']> {
    const { settings } = await readNode(nodeFilePath(this.#context));
    const { isHeard } = contactWith(await this.#context.client.getMessaging(), this.#node);
    return { isHeard, firewallRules: localFirewallRules(settings.links?.[0]?.port ?? PORT) };
  }

  async #complete(): Promise<Exchanges['complete']['response']> {
    const [context, node] = [this.#context, this.#node];
    this.#isPending = false;
    const run = startRun(context);
    await execute(
      context,
      run.until(`${node} to be online`, (seen) => isOnline(seen, node), noticeTimeoutMs),
    );
    await execute(context, run.untilVotesSettle());
    // Existing services may not be installed on the new machine yet.
    const staysInStandby = hasServices((await context.client.cib()).configuration);
    if (!staysInStandby)
      await changeConfiguration(context, `node online ${node}`, (draft, { status }) =>
        endStandby(draft, [node], status),
      );
    const [{ configuration }, settings] = await Promise.all([context.client.cib(), clusterSettings(context)]);
    const nodes = settings.members.map(({ name }) => name).toSorted();
    return { nodes, notes: notesAfterJoin({ node, settings, configuration }, staysInStandby) };
  }

  async #cancel(): Promise<object> {
    const [context, node] = [this.#context, this.#node];
    if (!this.#isPending) return {};
    this.#isPending = false;
    const run = startRun(context);
    const { status } = await execute(
      context,
      run.poll((seen) => !isOnline(seen, node), noticeTimeoutMs),
    );
    if (status.nodes.some(({ name }) => name === node))
      await execute(context, changeMember(run, { kind: 'remove', node, addresses: [], mayDrain: false }));
    return {};
  }
}

const hasServices = ({ resources }: Configuration): boolean =>
  allPrimitives(resources).length > fenceDevicesIn(resources).length;
