/** The steps of `systole service reload`. Members take the units and checks from their own copies of the CIB. */
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

export interface ServiceReloadRequest {
  readonly name: string;
  /** A member runs the step once for each ID. Repeat the request until it has finished. */
  readonly id: string;
  /** `check` runs the configuration check. `reload` reloads the units, and then runs the health check. */
  readonly step: 'check' | 'reload';
  /** The members that run the step. */
  readonly nodes: readonly string[];
}

export const serviceReloadSchema = strictObject({
  name: Type.String({ minLength: 1, maxLength: 255 }),
  id: Type.String({ minLength: 1, maxLength: 64 }),
  step: Type.Enum(['check', 'reload']),
  nodes: Type.Array(Type.String({ maxLength: 255 }), { maxItems: 64 }),
});

/** The result of a step on one member, which is absent until the step has finished. */
export interface ReloadResult {
  readonly problems: readonly string[];
  /** The service's units that can be reloaded. */
  readonly units: readonly string[];
  /** Its units that cannot, and its resources that are not systemd units. */
  readonly unsupported: readonly string[];
  /** The units that have shown that they use the new configuration. */
  readonly confirmed?: readonly string[];
  /** Present if the client probes cannot reach the instance after its reload. */
  readonly unreachable?: { readonly reason: 'not-listening' | 'no-answer' | 'http-error'; readonly cause: string };
}
