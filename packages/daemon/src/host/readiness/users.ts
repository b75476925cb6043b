/** Notices that the user of a service does not exist on this machine. */
import { readFile } from 'node:fs/promises';
import type { Units } from '@systole/diagnostics/findings/unit-facts';
import { isCommandAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import { userIds } from '@systole/linux/system/cluster-user';
import { runFile } from '@systole/machine/system/run-file';
import type { ConfiguredService } from '@systole/machine/units/configured-services';
import type { MissingSoftware } from '@systole/status/resilience/readiness';

/** A lookup outside /etc/passwd starts a process, and may query a directory server. */
const lookupEveryMs = 60_000;
const lookupTimeoutMs = 2000;
const exitNotFound = 2;

export interface UserSources {
  readonly readPasswd: () => Promise<string>;
  /** False also if the lookup has failed, because that is no evidence. */
  readonly isUnknownToNss: (user: string) => Promise<boolean>;
}

const system: UserSources = {
  readPasswd: () => readFile('/etc/passwd', 'utf8'),
  isUnknownToNss: (user) =>
    runFile('getent', ['passwd', '--', user], { timeout: lookupTimeoutMs }).then(
      () => false,
      (error: { readonly code?: unknown }) => error.code === exitNotFound,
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
    if (byUser.size === 0) return [];
    const passwd = await this.#sources.readPasswd();
    const missing: MissingSoftware[] = [];
    for (const [user, own] of byUser)
      if (userIds(user, passwd) === undefined && (await this.#isUnknown(user, now)))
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
