/** Notices that the user of a service does not exist on this machine. */
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { isCommandAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { localUser } from '@systole/linux/system/accounts';
import { findAccount } from '@systole/machine/system/find-account';
import type { ConfiguredService } from '@systole/machine/units/configured-services';
import type { MissingSoftware } from '@systole/status/resilience/readiness';

/** A lookup outside /etc/passwd starts a process, and may query a directory server. */
const lookupEveryMs = 60_000;
const lookupTimeoutMs = 2000;

export interface UserSources {
  readonly isLocal: (user: string) => boolean;
  /** False also if the lookup has failed, because that is no evidence. */
  readonly isUnknownToNss: (user: string) => Promise<boolean>;
}

const system: UserSources = {
  isLocal: (user) => localUser(user) !== undefined,
  isUnknownToNss: (user) =>
    findAccount('passwd', user, lookupTimeoutMs).then(
      (account) => account === undefined,
      () => false,
    ),
};

const userOf = ({ agent, parameters }: ConfiguredService, units: Units): string =>
  (isCommandAgent(agent) ? parameters.get('user') : units.get(ownUnit(agent) ?? '')?.user) ?? '';

export class UserWatch {
  readonly #sources: UserSources;
  readonly #lookups = new Map<string, { readonly at: number; readonly isUnknown: boolean }>();

  constructor(sources: UserSources = system) {
    this.#sources = sources;
  }

  async check(services: readonly ConfiguredService[], units: Units, now: number): Promise<readonly MissingSoftware[]> {
    const byUser = Map.groupBy(services, (service) => userOf(service, units));
    byUser.delete('');
    const missing: MissingSoftware[] = [];
    for (const [user, own] of byUser)
      if (!this.#sources.isLocal(user) && (await this.#isUnknown(user, now)))
        missing.push(...own.map(({ id }) => ({ what: `the user ${user}`, isUser: true as const, resource: id })));
    return missing;
  }

  async #isUnknown(user: string, now: number): Promise<boolean> {
    const known = this.#lookups.get(user);
    if (known !== undefined && now - known.at < lookupEveryMs) return known.isUnknown;
    const isUnknown = await this.#sources.isUnknownToNss(user);
    this.#lookups.set(user, { at: now, isUnknown });
    return isUnknown;
  }
}
