/**
 * Plans and applies the console's drafts. A draft is applied exactly as it was shown, or not at all. The user's roles
 * and this node's `console.may` setting both limit what is allowed.
 */
import { createHash, createHmac, randomBytes, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { quorumFacts } from '@systole/admission/lint/split';
import type { ConsoleCeiling, Done, DoRequest, Draft, Plan, RequestOutcome, ResourceRow } from '@systole/api';
import { type AccessRequest, applyChange, formatVersion } from '@systole/cib';
import type { Answer } from '@systole/crm';
import type { DraftPlan } from '@systole/diagnostics/questions/plan-draft';
import { commandAfter, hasOverlapped } from '@systole/diagnostics/history/undo-candidates';
import { wantedByDraft } from '@systole/diagnostics/outcome/wanted-by-draft';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { defined, ok } from '@systole/kernel';
import { cleanUpTargets } from '@systole/language/edits/clean-up';
import type { NodeRequest } from '@systole/node';
import type { Backend } from './backend.ts';
import type { CallerAccess } from './caller-access.ts';
import { isDeploy, planDeploy } from './deploys.ts';
import { followRequest, snapshotFor } from './follow-request.ts';
import { presentOf } from './present.ts';
import { configurationRows, configurationToRestore, interruptsProcedure } from './rollback.ts';
import { problemsAhead } from './standby-checks.ts';
import { withoutNames } from './without-names.ts';

type Refusal = Extract<Answer, { ok: false }>;

/** Maximum length of a command in the history. */
const commandMax = 4000;
const deviceTimeoutMs = 60_000;
/** Number of completed actions remembered, so that a double click runs an action only once. */
const doneMax = 1000;
/** How long the daemon follows an action, which is the default of the shell's `--wait`. */
const followMs = 3_600_000;
/** How long one request for an outcome is held. */
const outcomeWaitMs = 3000;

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

/** `requests` follow the change of the configuration, if there is one. `runId` identifies the procedure that a deploy begins. */
type Planned =
  | {
      readonly ok: true;
      readonly planned: DraftPlan;
      readonly plan: Plan;
      readonly runId: string;
      readonly requests: readonly NodeRequest[];
    }
  | Refusal;

export class DraftActions {
  readonly #backend: Backend;
  readonly #done = new Map<string, Promise<Answer>>();
  /** By the same keys as `#done`. The daemon follows an action even if its page is closed. */
  readonly #outcomes = new Map<string, Promise<RequestOutcome>>();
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

  async plan(draft: Draft, access: CallerAccess, permissions: DraftPermissions): Promise<Answer> {
    const planned = await this.#plan(draft, access, permissions);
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

  async outcome(shown: string, access: CallerAccess): Promise<Answer> {
    const outcome = this.#outcomes.get(keyOf(shown, access));
    if (outcome !== undefined) return ok(await Promise.race([outcome, sleep(outcomeWaitMs, {}, { ref: false })]));
    const message = `the outcome is unknown, because the daemon of ${this.#backend.node.self} has not followed this action`;
    return { ok: false, code: 'notFound', message };
  }

  async #act({ draft, shown, again }: DoRequest, access: CallerAccess, permissions: DraftPermissions): Promise<Answer> {
    if (permissions.refusal !== undefined) {
      access.recordRefusal(permissions.refusal.message);
      return permissions.refusal;
    }
    if ('whatIf' in draft)
      return { ok: false, code: 'invalid', message: 'this is only a simulation and cannot be applied' };
    const [digest, run, , since, commandDigest] = shown.split('.');
    const made =
      again === true && !('act' in draft) ? await this.#wasMade(commandDigest, Number(since), access) : undefined;
    if (made !== undefined) return made;
    const planned = await this.#plan(draft, access, permissions);
    if (!planned.ok) return planned;
    const { plan } = planned;
    if (run !== this.#run || digest !== this.#fingerprintOf(planned.planned)) {
      const message =
        run === this.#run
          ? 'the plan has changed since it was shown; review it again'
          : `${this.#backend.node.self} has not shown this plan since its daemon started; review it again`;
      return { ok: false, code: 'conflict', message, details: { plan } };
    }
    if (plan.refusal !== undefined) {
      access.recordRefusal(`${historyText(plan.command)}: ${plan.refusal}`);
      return { ok: false, code: 'refused', message: plan.refusal };
    }
    const { user } = access.caller;
    const { change, attributes, forecast } = planned.planned;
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
      const version = (answer.value as { readonly text: string }).text;
      done = isDeploy(draft) ? { version, runId: planned.runId } : madeAs(version);
    }
    let last: Answer = { ok: true, value: done ?? { version: this.#version } };
    const answers: Promise<Answer>[] = [];
    for (const request of planned.requests) {
      const answered = access.request(request);
      answers.push(answered);
      last = await this.#responseTo(request, answered);
      if (!last.ok) return last;
    }
    if (isDeploy(draft)) return last;
    const edited = change && applyChange(before.cib, change);
    const after = attributes.reduce(withAttributeUpdate, edited?.ok === true ? edited.value : before.cib);
    const request = {
      wanted: wantedByDraft(draft, before),
      change: forecast && { before, after, forecast },
      isForced: false,
    };
    const outcome = Promise.all(answers)
      .then(async (all) => {
        const refusal = all.find((answer) => !answer.ok);
        if (refusal !== undefined) return failedWith(refusal.message);
        return await followRequest(this.#backend, access, request, {
          command: historyText(plan.command),
          timeoutMs: followMs,
        });
      })
      .catch((error: unknown) => failedWith(`the outcome is unknown: ${String(error)}`));
    this.#outcomes.set(keyOf(shown, access), outcome);
    return last;
  }

  /**
   * Finds out whether a change whose response was lost has been applied. It may still be in flight, so an empty change
   * is sent first as a barrier: once that is answered, every earlier change is either in the history or will never be applied.
   * Returns undefined if the change was not applied.
   */
  async #wasMade(command: string | undefined, since: number, access: CallerAccess): Promise<Answer | undefined> {
    const { cib, controller } = this.#backend.node;
    const { user } = access.caller;
    const last = await access.request({ type: 'change', change: { base: cib.version, edits: [] }, user });
    if (!last.ok) return last;
    const row = controller.replica.state.records.findLast(
      (record) => record.version.epoch > since && record.user === user && digestOf(record.command ?? '') === command,
    );
    return row === undefined ? undefined : { ok: true, value: madeAs(formatVersion(row.version)) };
  }

  /** The hash has a key, so that it does not confirm a guess of a secret that the plan replaces. */
  #fingerprintOf({ sameness }: DraftPlan): string {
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

  async #plan(draft: Draft, access: CallerAccess, { may, isReadOnly }: DraftPermissions): Promise<Planned> {
    const { answers, node, status } = this.#backend;
    const { cib, present } = presentOf(this.#backend);
    const earlier =
      'undo' in draft ? configurationToRestore({ node }, { epoch: draft.undo, isUndo: 'through' in draft }) : undefined;
    if (earlier?.ok === false) return { ok: false, ...earlier.error };
    if ('undo' in draft && interruptsProcedure({ node }, draft.undo)) {
      const message = 'a procedure is still making these changes; to roll it back, run: systole cluster cancel';
      return { ok: false, code: 'refused', message };
    }
    const later = 'through' in draft ? commandAfter(configurationRows({ node }), draft.through) : undefined;
    if (later !== undefined) {
      const message =
        'the configuration has been changed since, and the undo would revert that too; to go back anyway, use the list of changes on the Configuration page';
      return { ok: false, code: 'conflict', message };
    }
    if ('through' in draft && hasOverlapped(configurationRows({ node }), draft.through)) {
      const message =
        'this change overlapped with another one, and the undo would revert that too; to go back anyway, use the list of changes on the Configuration page';
      return { ok: false, code: 'conflict', message };
    }
    const report = await status.current();
    const runId = randomUUID();
    const outcome = isDeploy(draft)
      ? ok(await planDeploy(this.#backend, draft, access, runId))
      : await answers.ask(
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
            ...(access.readsAll ? {} : { reader: access.caller }),
            ...(earlier === undefined ? {} : { earlier: earlier.value }),
          },
          cib,
          present,
          'systole --dry-run …',
        );
    if (!outcome.ok) return outcome;
    const planned = outcome.value;
    const needed = this.#accessNeeded(draft, planned.change);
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
    const ahead =
      change === undefined || isDeploy(draft) || why !== undefined || !access.readsAll
        ? []
        : await problemsAhead(this.#backend, { change });
    const findings = [
      ...ahead.map(({ resource, text, fix }) => ({ level: 'warning', id: resource, text, advice: fix }) as const),
      ...planned.plan.findings,
    ];
    this.#number += 1;
    const plan: Plan = {
      ...planned.plan,
      // Hide the details of a forbidden draft, which could reveal objects that the caller may not read.
      ...(byRoles === undefined || access.readsAll
        ? withoutNames({ steps, findings }, access.hiddenNames())
        : { difference: '', steps: [], findings: [] }),
      shown: [
        this.#fingerprintOf(planned),
        this.#run,
        this.#number,
        cib.version.epoch,
        digestOf(historyText(planned.plan.command)),
      ].join('.'),
      ...(why === undefined ? {} : { refusal: why }),
    };
    const requests =
      'act' in draft
        ? requestsOf(draft, access.caller.user, report.resources)
        : planned.attributes.map((update) => ({ type: 'setAttributes', ...update }) as const);
    return { ok: true, planned, plan, runId, requests };
  }

  #accessNeeded(draft: Draft, change: DraftPlan['change']): AccessRequest | undefined {
    if ('whatIf' in draft) return undefined;
    if (!('act' in draft)) {
      const applied = change === undefined ? undefined : applyChange(this.#backend.node.cib, change);
      return applied?.ok === true ? { type: 'change', after: applied.value } : undefined;
    }
    if (draft.act !== 'cleanUp') return { type: 'all', right: 'write', what: 'perform this action' };
    const { resource, node } = draft;
    return { type: 'cleanUp', resource, ...(node === undefined ? {} : { node }) };
  }
}

const keyOf = (shown: string, { caller }: CallerAccess): string => `${caller.user} ${shown}`;

const failedWith = (text: string): RequestOutcome => ({ isFulfilled: false, text, unmet: [], warnings: [] });

const madeAs = (version: string): Done => ({ version, before: Number(version.split('.')[1]) - 1 });

/** Formats a command as it is stored in the change history. */
const historyText = (command: string): string =>
  command
    .replaceAll(/^systole /gm, '')
    .replaceAll('\n', '; ')
    .slice(0, commandMax);

const digestOf = (text: string): string => createHash('sha256').update(text).digest('base64url').slice(0, 22);

function beyondCeiling(draft: Draft, { beyondOperating }: DraftPlan, may: ConsoleCeiling): string | undefined {
  if ('whatIf' in draft || may === 'configure') return undefined;
  if (may === 'look') return 'the console is read-only on this node (console.may in its configuration file)';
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
