/**
 * Plans and applies the console's drafts. A draft is applied exactly as it was shown, or not at all. The user's roles
 * and this node's `console.may` setting both limit what is allowed.
 */
import { createHmac, randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { quorumFacts } from '@systole/admission/lint/split';
import type {
  ActionOutcome,
  ActionProgress,
  ConsoleCeiling,
  ConsoleDraft,
  Done,
  DoRequest,
  Draft,
  Finding,
  OutcomeRequest,
  Plan,
  ResourceRow,
  ServiceDraft,
  StatusReport,
} from '@systole/api';
import { type AccessRequest, applyChange, type Cib, formatVersion } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { Replica } from '@systole/diagnostics/findings/replicas';
import { describeWait } from '@systole/diagnostics/findings/switchover';
import { affectsResilience, risksOf } from '@systole/diagnostics/outcome/risks';
import { wantedByDraft } from '@systole/diagnostics/outcome/wanted-by-draft';
import type { DraftPlan } from '@systole/diagnostics/questions/plan-draft';
import { defined, ok } from '@systole/kernel';
import { cleanUpTargets } from '@systole/language/edits/clean-up';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import type { NodeRequest } from '@systole/node';
import type { ServiceCommand } from '@systole/services/planning/command';
import { afterWaiting, awaitStandby, waitingText } from './await-standby.ts';
import type { Backend, CommandAnswer, CommandReport } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';
import { followRequest, snapshotFor } from './follow-request.ts';
import { newProblems } from './new-problems.ts';
import { presentOf } from './present.ts';
import { failedWith, resumedOutcome, unknownOutcome } from './resumed-outcome.ts';
import { earlierFor, notUndone } from './rollback.ts';
import { isOperating, isServiceDraft, outcomeOfCommand, prepareCommand, withoutLevel } from './service-drafts.ts';
import { digestOf, formatShown, historyText, parseShown, recordOf } from './shown-plan.ts';
import { previewResilience } from './standby-checks.ts';
import { withoutNames } from './without-names.ts';

type Refusal = Extract<Answer, { ok: false }>;

const deviceTimeoutMs = 60_000;
/** Number of completed actions remembered, so that a double click runs an action only once. */
const doneMax = 1000;
/** How long the daemon follows an action, which is the default of the shell's `--wait`. */
const followMs = 3_600_000;
/** How long after its confirmation an action may still begin. */
const delayMaxMs = 30_000;
/** How long one request for an outcome is held. */
const outcomeWaitMs = 3000;
/** The same, for an action that this daemon does not follow. */
const resumedWaitMs = 1000;

/** What the caller's session allows. */
export interface DraftPermissions {
  /** The session comes from a read-only link. */
  readonly isReadOnly?: boolean;
  readonly may: ConsoleCeiling;
  /**
   * Set if the user must sign in again before acting, because the session is read-only or the authentication is too
   * old. Planning is still allowed.
   */
  readonly refusal?: Refusal;
}

/** `requests` follow the change of the configuration, if there is one. */
type Planned =
  | {
      readonly ok: true;
      readonly planned: DraftPlan;
      readonly plan: Plan;
      readonly requests: readonly NodeRequest[];
    }
  | Refusal;

/** A confirmed switchover whose target has to catch up first. */
interface Delayed {
  readonly draft: Draft;
  readonly shown: string;
  readonly sameness: string;
  readonly awaited: Replica;
}

export class DraftActions {
  readonly #backend: Backend;
  readonly #done = new Map<string, Promise<Answer>>();
  /** By the same keys as `#done`. The daemon follows an action even if its page is closed. */
  readonly #outcomes = new Map<string, Promise<ActionOutcome>>();
  /** Of the `service` commands that are in progress and the switchovers that are waiting, by the same keys. */
  readonly #progress = new Map<string, ActionProgress>();
  /**
   * Identifies this run of the daemon. For a plan from another node or an earlier run, it is unknown whether it was
   * applied.
   */
  readonly #key = randomBytes(32);
  readonly #run = randomUUID().slice(0, 8);
  #number = 0;

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  async plan(draft: ConsoleDraft, access: CallerAccess, permissions: DraftPermissions): Promise<Answer> {
    const planned = await (isServiceDraft(draft)
      ? this.#planCommand(draft, access, permissions)
      : this.#plan(draft, access, permissions));
    return planned.ok ? { ok: true, value: planned.plan } : planned;
  }

  /** Applies a draft if its plan still matches the one shown. Each `shown` value is applied at most once. */
  do(request: DoRequest, access: CallerAccess, permissions: DraftPermissions): Promise<Answer> {
    const { shown } = request;
    const key = keyOf(shown, access);
    const before = this.#done.get(key);
    if (before !== undefined) return before;
    const answered = this.#act(request, access, permissions);
    this.#done.set(key, answered);
    const [oldest] = this.#done.keys();
    if (this.#done.size > doneMax && oldest !== undefined) {
      this.#done.delete(oldest);
      this.#outcomes.delete(oldest);
    }
    // A failed action may be retried.
    const forget = (): boolean => this.#done.delete(key);
    answered.then((answer) => answer.ok || forget(), forget);
    return answered;
  }

  async outcome(request: OutcomeRequest, access: CallerAccess): Promise<Answer> {
    const key = keyOf(request.shown, access);
    const followed = this.#outcomes.get(key);
    if (followed !== undefined) {
      const outcome = await Promise.race([followed, sleep(outcomeWaitMs, undefined, { ref: false })]);
      return ok(outcome ?? this.#progress.get(key) ?? {});
    }
    return ok(
      (await resumedOutcome(this.#backend, access, request)) ?? (await sleep(resumedWaitMs, {}, { ref: false })),
    );
  }

  async #act(confirmed: DoRequest, access: CallerAccess, permissions: DraftPermissions): Promise<Answer> {
    const { draft, shown, again } = confirmed;
    if (permissions.refusal !== undefined) {
      access.recordRefusal(permissions.refusal.message);
      return permissions.refusal;
    }
    if ('whatIf' in draft)
      return { ok: false, code: 'invalid', message: 'this is only a simulation and cannot be applied' };
    if (isServiceDraft(draft)) return await this.#runCommand(draft, confirmed, access, permissions);
    if (again === true && !('act' in draft)) {
      const found = await recordOf(this.#backend, parseShown(shown), access);
      if (!found.ok) return found;
      if (found.record !== undefined) return ok(madeAs(formatVersion(found.record.version)));
    }
    const planned = await this.#plan(draft, access, permissions);
    if (!planned.ok) return planned;
    const {
      plan,
      planned: { sameness, awaited },
    } = planned;
    const message = this.#whyOutdated(confirmed, sameness);
    if (message !== undefined) return { ok: false, code: 'conflict', message, details: { plan } };
    if (plan.refusal !== undefined) return refuse(access, plan.command, plan.refusal);
    return awaited === undefined
      ? await this.#apply(draft, shown, planned, access)
      : this.#applyLater({ draft, shown, sameness, awaited }, access, permissions);
  }

  /** Answers immediately. The page follows the wait, and then the change, through the outcome. */
  #applyLater(
    { draft, shown, sameness, awaited }: Delayed,
    access: CallerAccess,
    permissions: DraftPermissions,
  ): Answer {
    const key = keyOf(shown, access);
    const apply = async (): Promise<Answer> => {
      await awaitStandby(this.#backend, awaited, (waitsFor) => this.#progress.set(key, { waitsFor }));
      const planned = await this.#plan(draft, access, permissions, false);
      if (!planned.ok) return planned;
      const { command, refusal } = planned.plan;
      if (refusal !== undefined) return refuse(access, command, refusal);
      if (planned.planned.sameness === sameness) return await this.#apply(draft, shown, planned, access);
      const message = `nothing was changed, because the plan is different after waiting for the replica on ${awaited.node}; review it again`;
      return { ok: false, code: 'conflict', message };
    };
    // Applying the change replaces this entry with its own outcome.
    const outcome = apply()
      .finally(() => this.#progress.delete(key))
      .then((answer) =>
        answer.ok ? (this.#outcomes.get(key) ?? unknownOutcome('its outcome has expired')) : failedWith(answer.message),
      )
      .catch((error: unknown) => unknownOutcome(String(error)));
    this.#outcomes.set(key, outcome);
    return ok({ waitsFor: waitingText(describeWait(awaited)) } satisfies Done);
  }

  async #apply(
    draft: Draft,
    shown: string,
    planned: Extract<Planned, { ok: true }>,
    access: CallerAccess,
  ): Promise<Answer> {
    const { plan } = planned;
    const { user } = access.caller;
    const { change, forecast } = planned.planned;
    const before = await snapshotFor(access);
    let done: Done | undefined;
    if (change !== undefined) {
      const answer = await access.request({
        type: 'change',
        change,
        user,
        command: historyText(plan.command),
        origin: { type: 'other' },
      });
      if (!answer.ok) return answer;
      done = madeAs((answer.value as { readonly text: string }).text);
    }
    let last: Answer = { ok: true, value: done ?? { version: this.#version } };
    const answers: Promise<Answer>[] = [];
    for (const request of planned.requests) {
      const answered = access.request(request);
      answers.push(answered);
      last = await this.#responseTo(request, answered);
      if (!last.ok) return last;
    }
    const after = changed(before.cib, planned.planned);
    const request = {
      wanted: wantedByDraft(draft, before),
      change: forecast && { before, after, forecast },
      isForced: false,
    };
    const outcome = Promise.all(answers).then(async (all) => {
      const refusal = all.find((answer) => !answer.ok);
      if (refusal !== undefined) return failedWith(refusal.message);
      const command = historyText(plan.command);
      return await followRequest(this.#backend, access, request, { command, timeoutMs: followMs });
    });
    this.#keep({ draft, shown }, access, before.status, outcome);
    return last;
  }

  async #runCommand(
    draft: ServiceDraft,
    confirmed: DoRequest,
    access: CallerAccess,
    permissions: DraftPermissions,
  ): Promise<Answer> {
    const { shown } = confirmed;
    const refusal = refusalOfCommand(draft, access, permissions);
    if (refusal !== undefined) return refusal;
    const prepared = prepareCommand(this.#backend, draft);
    // Only a dry run can tell whether the files are still those of the preview.
    const dryRun = draft.act === 'publish' ? await this.#dryRun(prepared.command, access) : undefined;
    if (dryRun?.ok === false) return dryRun;
    const command = { ...prepared.command, ...defined({ reviewed: dryRun?.value.digests }) };
    const message = this.#whyOutdated(confirmed, withFiles(prepared.sameness, dryRun?.value));
    if (message !== undefined) {
      const planned = await this.#planCommand(draft, access, permissions);
      return planned.ok ? { ok: false, code: 'conflict', message, details: { plan: planned.plan } } : planned;
    }
    const before = await access.currentStatus();
    const key = keyOf(shown, access);
    const waiting = Promise.withResolvers<Answer>();
    const running = this.#backend.services.run(command, access.caller, (progress) => {
      this.#progress.set(key, progress);
      if (progress.waitsFor !== undefined) waiting.resolve(ok(progress satisfies Done));
    });
    const ended = running
      .then(async (one) => outcomeOfCommand(await one.ended))
      .catch((error: unknown) => unknownOutcome(String(error)))
      .finally(() => this.#progress.delete(key));
    const answer = await Promise.race([
      waiting.promise,
      running.then(({ started }) =>
        started.ok ? ok(defined({ runId: started.value.runId }) satisfies Done) : started,
      ),
    ]);
    if (answer.ok) this.#keep({ draft, shown }, access, before, ended);
    return answer;
  }

  /** Keeps the outcome of an action for its page, with the problems that have appeared meanwhile. */
  #keep(
    { draft, shown }: DoRequest,
    access: CallerAccess,
    before: StatusReport,
    outcome: Promise<ActionOutcome>,
  ): void {
    const complete = outcome
      .then(async (known) => {
        const findings = newProblems(draft, before, await access.currentStatus());
        return findings.length === 0 ? known : { ...known, findings };
      })
      .catch((error: unknown) => unknownOutcome(String(error)));
    this.#outcomes.set(keyOf(shown, access), complete);
  }

  #show(sameness: string, command: string, { version }: Cib): string {
    this.#number += 1;
    return formatShown({
      fingerprint: this.#fingerprintOf(sameness),
      run: this.#run,
      number: this.#number,
      epoch: version.epoch,
      at: this.#backend.wall(),
      commandDigest: digestOf(historyText(command)),
    });
  }

  #whyOutdated({ shown, reviewedMs = Infinity }: DoRequest, sameness: string): string | undefined {
    const { run, fingerprint, at } = parseShown(shown);
    if (run !== this.#run)
      return `${this.#backend.node.self} has not shown this plan since its daemon started; review it again`;
    // Only durations are compared, so the browser's clock may be wrong.
    if (this.#backend.wall() - at - reviewedMs > delayMaxMs)
      return `the request reached ${this.#backend.node.self} too late, so nothing was changed; review the plan again`;
    return fingerprint === this.#fingerprintOf(sameness)
      ? undefined
      : 'the plan has changed since it was shown; review it again';
  }

  /** The hash has a key, so that it does not confirm a guess of a secret that the plan replaces. */
  #fingerprintOf(sameness: string): string {
    return createHmac('sha256', this.#key).update(sameness).digest('base64url').slice(0, 22);
  }

  get #version(): string {
    return formatVersion(this.#backend.node.cib.version);
  }

  async #responseTo(request: NodeRequest, answered: Promise<Answer>): Promise<Answer> {
    if (request.type !== 'fence') {
      const answer = await answered;
      const { reason } = (answer.ok ? (answer.value ?? {}) : {}) as { readonly reason?: string };
      const done: Done = { version: this.#version, ...(reason === undefined ? {} : { reason }) };
      return answer.ok ? { ok: true, value: done } : answer;
    }
    // Fencing takes time, and its result arrives as an event. Wait only long enough to return an immediate refusal.
    const begun = new Promise<Answer>((resolve) => setTimeout(() => resolve({ ok: true, value: {} }), 500));
    return await Promise.race([
      answered.then((answer) => (answer.ok ? { ok: true as const, value: {} } : answer)),
      begun,
    ]);
  }

  async #dryRun(command: ServiceCommand, { caller }: CallerAccess): Promise<CommandAnswer> {
    return (await this.#backend.services.run({ ...command, isDryRun: true }, caller)).started;
  }

  async #planCommand(
    draft: ServiceDraft,
    access: CallerAccess,
    permissions: DraftPermissions,
  ): Promise<{ readonly ok: true; readonly plan: Plan } | Refusal> {
    const refusal = refusalOfCommand(draft, access, permissions);
    if (refusal !== undefined) return refusal;
    const { cib } = this.#backend.node;
    const { command, sameness, plan } = prepareCommand(this.#backend, draft);
    const started = await this.#dryRun(command, access);
    if (!started.ok) {
      const mayForce = permissions.may === 'configure' && started.code === 'refused' && draft.isForced !== true;
      const isForceable = mayForce && (await this.#dryRun({ ...command, isForced: true }, access)).ok;
      return isForceable ? { ...started, details: { ...started.details, isForceable } } : started;
    }
    return {
      ok: true,
      plan: {
        ...plan,
        steps: started.value.steps ?? [],
        findings: started.value.remarks.map((remark) => warning(withoutLevel(remark))),
        dryRun: started.value.text,
        shown: this.#show(withFiles(sameness, started.value), plan.command, cib),
      },
    };
  }

  async #plan(
    draft: Draft,
    access: CallerAccess,
    { may, isReadOnly }: DraftPermissions,
    mayWait = true,
  ): Promise<Planned> {
    const { answers, status } = this.#backend;
    const { cib, present } = presentOf(this.#backend);
    const earlier = earlierFor(this.#backend, draft, access);
    const report = await status.current();
    const outcome = await answers.ask(
      {
        type: 'plan',
        draft,
        facts: quorumFacts(report),
        status: {
          node: report.node,
          nodes: report.nodes,
          resources: report.resources,
          ...defined({ impairedStandbys: report.impairedStandbys }),
        },
        asksAgents: may === 'configure',
        // The reason for the wait could name a resource that the caller may not read.
        mayWait: mayWait && access.readsAll,
        ...(access.readsAll ? {} : { reader: access.caller }),
        ...defined({ earlier }),
      },
      cib,
      present,
      'systole --dry-run …',
    );
    if (!outcome.ok) return outcome;
    const planned = outcome.value;
    const needed = this.#accessNeeded(draft, planned);
    const byRoles = needed === undefined ? undefined : access.whyNot(needed);
    // A preview would confirm a guess, so a right and a wrong one get the same answer.
    const mayGuess = access.writesAll || (byRoles === undefined && planned.change !== undefined);
    if (planned.entersSecret === true && (isReadOnly === true || !mayGuess))
      return {
        ok: false,
        code: 'permission',
        message: 'only a user who may change a secret can preview a change of it',
      };
    const why =
      beyondCeiling(draft, planned, may) ??
      (report.quorate ? undefined : 'nothing can be changed from this node without quorum') ??
      byRoles ??
      planned.refusal;
    const { change } = planned;
    const { steps } = planned.plan;
    const isRisky =
      why === undefined && access.readsAll && change !== undefined && affectsResilience(cib, changed(cib, planned));
    const {
      warnings = [],
      note,
      outage,
    } = isRisky
      ? risksOf(afterWaiting(await previewResilience(this.#backend, { change }), planned.awaited), report)
      : {};
    const findings = [
      ...[warnings, note ?? []].flat().map((text) => warning(text, text === outage?.text ? outage.fix : '')),
      ...notUndone(this.#backend, draft, access).map((text) => warning(text)),
      ...planned.plan.findings,
    ];
    const plan: Plan = {
      ...planned.plan,
      // Hide the details of a forbidden draft, which could reveal objects that the caller may not read.
      ...(byRoles === undefined || access.readsAll
        ? withoutNames({ steps, findings }, access.hiddenNames())
        : { difference: '', steps: [], findings: [] }),
      // The shell requires --force for this.
      ...(outage !== undefined && planned.plan.name === undefined && { asks: 'name', name: 'force' }),
      shown: this.#show(planned.sameness, planned.plan.command, cib),
      ...(why === undefined ? {} : { refusal: why }),
    };
    const requests =
      'act' in draft
        ? requestsOf(draft, access.caller.user, report.resources)
        : planned.attributes.map((update) => ({ type: 'setAttributes', ...update }) as const);
    return { ok: true, planned, plan, requests };
  }

  #accessNeeded(draft: Draft, { change, beyondOperating }: DraftPlan): AccessRequest | undefined {
    if ('whatIf' in draft) return undefined;
    // Parameters and checks run as root, so a role for one resource must not suffice.
    if (beyondOperating !== undefined)
      return {
        type: 'all',
        right: 'write',
        what: 'change the configuration in the console, which requires "write cib"',
      };
    if (!('act' in draft)) {
      const applied = change === undefined ? undefined : applyChange(this.#backend.node.cib, change);
      return applied?.ok === true ? { type: 'change', after: applied.value } : undefined;
    }
    if (draft.act !== 'cleanUp') return { type: 'all', right: 'write', what: 'perform this action' };
    const { resource, node } = draft;
    return { type: 'cleanUp', resource, ...(node === undefined ? {} : { node }) };
  }
}

function refuse(access: CallerAccess, command: string, message: string): Refusal {
  access.recordRefusal(`${historyText(command)}: ${message}`);
  return { ok: false, code: 'refused', message };
}

const withFiles = (sameness: string, dryRun: CommandReport | undefined): string =>
  JSON.stringify([sameness, dryRun?.digests]);

const keyOf = (shown: string, { caller }: CallerAccess): string => `${caller.user} ${shown}`;

const warning = (text: string, advice = ''): Finding => ({ level: 'warning', text, advice });

function changed(cib: Cib, { change, attributes }: DraftPlan): Cib {
  const edited = change && applyChange(cib, change);
  return attributes.reduce(withAttributeUpdate, edited?.ok === true ? edited.value : cib);
}

const madeAs = (version: string): Done => ({ version, before: Number(version.split('.')[1]) - 1 });

const readOnlyConsole = 'the console is read-only on this node (console.may in its configuration file)';

/** A `service` command runs programs as root, and so does its dry run. Both therefore need a session with full rights. */
function refusalOfCommand(
  draft: ServiceDraft,
  access: CallerAccess,
  { may, refusal }: DraftPermissions,
): Refusal | undefined {
  const denied =
    refusal ??
    access.refusal({ type: 'all', right: 'write', what: 'run a service command, which requires "write cib"' });
  if (denied !== undefined || may === 'configure') return denied;
  if (may === 'look') return { ok: false, code: 'refused', message: readOnlyConsole };
  const message =
    'configuration changes are disabled in the console on this node: run systole console enable --may configure';
  return isOperating(draft) ? undefined : { ok: false, code: 'refused', message };
}

function beyondCeiling(draft: Draft, { beyondOperating }: DraftPlan, may: ConsoleCeiling): string | undefined {
  if ('whatIf' in draft || may === 'configure') return undefined;
  if (may === 'look') return readOnlyConsole;
  if (beyondOperating === undefined) return undefined;
  return `${beyondOperating} would be reconfigured, but the console on this node may only operate existing resources (console.may in its configuration file)`;
}

type Act = Extract<Draft, { readonly act: string }>;

function requestsOf(draft: Act, user: string, resources: readonly ResourceRow[]): readonly NodeRequest[] {
  switch (draft.act) {
    case 'cleanUp':
      return cleanUpTargets(resources, draft).map((target) => ({ type: 'cleanUp', isWhole: false, ...target }));
    case 'deploy':
      return [];
    case 'testDevice':
      return [{ type: 'askDevice', device: draft.device, action: 'monitor', timeoutMs: deviceTimeoutMs }];
    case 'fence':
      return [{ type: 'fence', target: draft.node, action: draft.action, user }];
    case 'confirmDown':
      return [{ type: 'confirmDown', target: draft.node, user }];
    case 'forgetFencing':
      return [{ type: 'cleanFencingHistory', target: draft.node }];
  }
}
