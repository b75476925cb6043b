/**
 * `systole resource secret`: stores parameter values outside the configuration. The file is written only on the local
 * node and is not replicated, so the command lists the other nodes that need it before the configuration refers to it.
 */
import { SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { SecretFiles, secretMark, secretsDirectory } from '../../host/secret-files.ts';
import { changeConfiguration } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { readSecret } from '../../shell/secret-input.ts';
import { readValue, withValue } from '@systole/language/model/values';
import { findResource } from '@systole/language/edits/find';
import type { Item } from '@systole/language/model/items';

type Action = 'set' | 'stash' | 'unstash' | 'delete' | 'check' | 'show';

export async function secret(
  context: Context,
  args: readonly string[],
  files = new SecretFiles(secretsDirectory),
): Promise<number> {
  const [resource = '', action = '', parameter, given] = args;
  if (parameter === undefined)
    throw new UsageError(`resource secret ${resource} ${action}: missing argument PARAMETER`);
  const cib = await context.client.cib();
  const configured = readValue(ownerOf(new Draft(cib.configuration), resource), 'parameters', parameter);
  const write = (value: string | undefined): Promise<unknown> =>
    // The command line is recorded in the history, so it must not include the value.
    changeConfiguration(context, `resource secret ${resource} ${action} ${parameter}`, (draft) =>
      draft.update(withValue(ownerOf(draft, resource), 'parameters', parameter, value)),
    );

  switch (action as Action) {
    case 'show': {
      const value = files.read(resource, parameter);
      if (value === undefined) throw lacking(resource, parameter);
      context.answerExactly({ [parameter]: value }, value);
      return exitStatus.done;
    }
    case 'check':
      return check(context, files, resource, parameter, configured);
    case 'set':
    case 'stash': {
      const value = action === 'stash' ? configured : (given ?? readSecret(context, parameter));
      if (value === undefined) throw new SystoleError('notFound', `${resource} has no parameter ${parameter} to stash`);
      if (value === secretMark) throw new SystoleError('refused', `${parameter} of ${resource} is already a secret`);
      if (context.options.isDryRun) {
        if (configured !== secretMark) await write(secretMark);
        return exitStatus.done;
      }
      files.write(resource, parameter, value);
      if (configured === secretMark || !(await isMeantNow(context, resource, parameter))) return exitStatus.done;
      await write(secretMark);
      return exitStatus.done;
    }
    case 'unstash': {
      const value = files.read(resource, parameter);
      if (value === undefined) throw lacking(resource, parameter);
      if (configured !== secretMark)
        throw new SystoleError('refused', `the configuration does not use the secret ${parameter} of ${resource}`);
      await write(value);
      if (!context.options.isDryRun) files.remove(resource, parameter);
      return exitStatus.done;
    }
    case 'delete':
      // Update the configuration first, so that the resource never refers to a missing file.
      if (configured === secretMark) await write(undefined);
      if (!context.options.isDryRun) files.remove(resource, parameter);
      return exitStatus.done;
    default:
      throw new UsageError(`expected set, stash, unstash, delete, check or show, found "${action}"`);
  }
}

/** Finds a resource or an alert. Alerts have secrets too, such as an SMTP password or a webhook URL. */
function ownerOf(draft: Draft, id: string): Item {
  const item = draft.need(id);
  return item.kind === 'alert' ? item : findResource(draft, id);
}

const lacking = (resource: string, parameter: string): SystoleError =>
  new SystoleError('notFound', `the secret ${parameter} of ${resource} is not stored on this node`);

function check(
  context: Context,
  files: SecretFiles,
  resource: string,
  parameter: string,
  configured: string | undefined,
): number {
  const problems = [
    ...(files.read(resource, parameter) === undefined ? ['the file is missing on this node'] : []),
    ...(files.read(resource, parameter) !== undefined && !files.isIntact(resource, parameter)
      ? ['the file is corrupt or was modified by another program']
      : []),
    ...(configured === secretMark ? [] : [`not in use, because the parameter is not set to ${secretMark}`]),
  ];
  const text = problems.length === 0 ? 'OK on this node' : problems.join('; ');
  context.answer({ resource, parameter, troubles: problems }, `${parameter} of ${resource}: ${text}`);
  return problems.length === 0 ? exitStatus.done : exitStatus.failed;
}

/**
 * Whether the configuration may refer to the secret now. Every member needs the file, so this requires confirmation
 * unless there are no other members.
 */
async function isMeantNow(context: Context, resource: string, parameter: string): Promise<boolean> {
  const { nodes, node: self } = await context.client.status();
  const others = nodes.filter(({ name, kind }) => name !== self && kind === 'member').map(({ name }) => name);
  if (others.length === 0 || context.options.isForced) return true;
  const todo = `${others.join(', ')} must also have this secret, or ${resource} will fail there`;
  if (context.terminal.isInteractive) return await context.confirm(`${todo}. Have you set it there?`);
  context.remark(
    `stored on ${self}; the configuration was not changed. ${todo}: run this command there too, then run it once more with --force`,
  );
  context.answer({ written: true, configured: false, parameter, others }, '');
  return false;
}
