/**
 * Looks for signs that a resource is running although it is stopped on this node. A sign only leads to a probe, which
 * decides. No agent is run otherwise.
 */
import { readlinkSync } from 'node:fs';
import { isComposeAgent, type UnitService } from '@systole/diagnostics/findings/service-units';
import { type Units, withParts, withTriggered } from '@systole/diagnostics/findings/unit-facts';
import type { StraySuspected } from '@systole/lrm';

/** How often the health check of a launcher runs on a standby. */
const checkEveryMs = 10_000;

/** Any other URL would reach the active node. */
const remoteUrl = /\w+:\/\/(?!(?:[^/\s]*@)?(?:localhost|127(?:\.\d+){3}|\[::1\])(?![\w.-]))/u;

export interface StrayParts {
  readonly passesCheck: (service: UnitService) => Promise<boolean>;
  readonly suspect: (input: StraySuspected) => void;
  /** Identifies the current run of a unit. Undefined while the unit is not running. */
  readonly invocationOf?: (unit: string) => string | undefined;
}

/** systemd keeps a link in memory for each unit that is running. It tells the journal about the unit's current run. */
export function invocationOf(unit: string): string | undefined {
  try {
    return readlinkSync(`/run/systemd/units/invocation:${unit}`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** What is known about a resource since it was last seen stopped. */
interface Standby {
  invocations: string;
  checkAt: number;
  responds: boolean;
}

export class StrayWatch {
  readonly #parts: StrayParts;
  #standbys = new Map<string, Standby>();
  /** Resources that were probed because they respond. If a stop does not end that, another one would not either. */
  readonly #probed = new Set<string>();

  constructor(parts: StrayParts) {
    this.#parts = parts;
  }

  /** Whether the resource's health check passes although it is stopped. */
  responds(id: string): boolean {
    return this.#standbys.get(id)?.responds === true;
  }

  /** `stopped` are the services that the cluster manages and considers stopped here. */
  update(stopped: readonly UnitService[], units: Units, now: number): void {
    const before = this.#standbys;
    this.#standbys = new Map();
    for (const service of stopped) {
      const standby = before.get(service.id) ?? { invocations: '', checkAt: now, responds: false };
      this.#standbys.set(service.id, standby);
      const invocations = namesOf(service, units)
        .flatMap((unit) => (this.#parts.invocationOf ?? invocationOf)(unit) ?? [])
        .join();
      if (invocations !== '' && invocations !== standby.invocations)
        this.#parts.suspect({ type: 'straySuspected', resource: service.id });
      standby.invocations = invocations;
      if (now >= standby.checkAt && needsCheck(service, units)) void this.#check(service, standby, now);
    }
  }

  async #check(service: UnitService, standby: Standby, now: number): Promise<void> {
    const { id, unit, trustsStandbyCheck } = service;
    standby.checkAt = Infinity;
    const responds = await this.#parts.passesCheck(service);
    standby.checkAt = now + checkEveryMs;
    if (this.#standbys.get(id) !== standby) return;
    // Without the setting, a check that reaches another server must not lead to a stop command.
    const isProbed = responds && !this.#probed.has(id) && (unit === undefined || trustsStandbyCheck);
    standby.responds = responds && !isProbed;
    if (!responds) this.#probed.delete(id);
    if (!isProbed) return;
    this.#probed.add(id);
    this.#parts.suspect({ type: 'straySuspected', resource: id, responds: true });
  }
}

/** A timer or socket runs no process, so the service that it triggers stands in for it. */
const namesOf = ({ unit }: UnitService, units: Units): readonly string[] =>
  (unit === undefined ? [] : withTriggered(unit, units)).map((name) => units.get(name)?.id ?? name);

/** Only a service that runs outside its units can be active without systemd's knowledge. */
function needsCheck({ agent, unit, healthCheck, isSingle }: UnitService, units: Units): boolean {
  if (healthCheck === undefined || !isSingle || remoteUrl.test(healthCheck.target)) return false;
  return unit === undefined
    ? isComposeAgent(agent)
    : withParts(unit, units).every((name) => units.get(name)?.isLauncher);
}
