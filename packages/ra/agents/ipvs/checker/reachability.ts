/** Decides for how long a check's result shows that the director can serve clients. `check-ipvs` fails after that time. */
import type { Check } from '../../../checks/check-line.ts';
import { checksOf, type VirtualService } from './rules.ts';

/** Allows for a checker that a busy host delays. */
const marginMs = 3000;

/** Whether clients can get a response while all checks fail, from a sorry server or a server without checks. */
export const hasFallback = (services: readonly VirtualService[]): boolean =>
  services.some(
    (service) => service.sorry !== undefined || service.servers.some((one) => checksOf(service, one).length === 0),
  );

/** The time that the following results of a check may take to mark its server down. */
export const validForMs = ({ everyMs, retryMs, timeoutMs, down }: Check): number =>
  Math.max(everyMs, retryMs) + (down - 1) * retryMs + down * timeoutMs + marginMs;
