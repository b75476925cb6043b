/** Guarantees that `--dry-run` changes nothing in the cluster, even for a command that has no preview of its own. */
import type { Transport, TransportRequest } from '@systole/api';
import { routes } from '@systole/api/client';

/** Ends a command at the point where it would first change something. This is not a failure. */
export class DryRunStop extends Error {
  override readonly name = 'DryRunStop';
}

function isReadOnly({ method, path, body = '{}' }: TransportRequest): boolean {
  if (method === 'GET' || path === routes.previewResilience.path || path === routes.queryDevice.path) return true;
  const { isDryRun, orders, step, commands } = JSON.parse(body) as {
    readonly isDryRun?: boolean;
    readonly orders?: readonly unknown[];
    readonly step?: string;
    readonly commands?: readonly { readonly isDryRun?: boolean }[];
  };
  if (path === routes.planServices.path) return commands?.every((one) => one.isDryRun) === true;
  if (path === routes.reloadService.path) return step === 'check';
  if (path === routes.createVersion.path) return isDryRun === true;
  if (path === routes.surveyService.path) return orders === undefined;
  return (
    (path === routes.changeNetwork.path && isDryRun === true) || (path === routes.takeOver.path && orders?.length === 0)
  );
}

/** While `isDryRun` returns true, a request that would change something is not sent, and throws `DryRunStop`. */
export const guardDryRun = (transport: Transport, isDryRun: () => boolean): Transport => ({
  request: (request) =>
    isDryRun() && !isReadOnly(request) ? Promise.reject(new DryRunStop()) : transport.request(request),
  lines: (path, signal) => transport.lines(path, signal),
});
