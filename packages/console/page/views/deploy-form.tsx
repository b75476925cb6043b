/** The button and the options of `service deploy`. */
import type { OptionField } from '@systole/api/console';
import { Rocket } from 'lucide';
import type { ComponentChildren, JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import { useMayConfigure } from '../cluster.ts';
import { Action, OpenActionContext } from '../components/action.tsx';
import { Icon } from '../components/icon.tsx';
import { PageHeader } from '../components/layout.tsx';
import { navigate, pathTo, urlOf } from '../router.ts';
import { useEditing } from './editing.tsx';
import { Field } from './option-field.tsx';

const fields = [
  {
    key: 'run',
    label: 'Install command',
    kind: 'text',
    help: 'the shell command that installs the release on one node. Leave it empty to restart the service with the installed release',
  },
  {
    key: 'undo',
    label: 'Undo command',
    kind: 'text',
    help: 'the shell command that returns a node to the previous release if a step fails',
  },
  {
    key: 'once',
    label: 'Migration',
    kind: 'text',
    help: 'optional: a shell command, such as a migration, that runs on one node before the first restart',
  },
  {
    key: 'test',
    label: 'Test',
    kind: 'check',
    help: 'optional: a URL or a command that must pass on each node after its restart',
  },
] as const satisfies readonly OptionField[];

/** Only a session that may configure can enter the commands of a release. */
export function Deploy({ name, text }: { readonly name: string; readonly text: string }): JSX.Element {
  return useMayConfigure() ? (
    <a class="button" href={urlOf('/edit-release', { name })}>
      <Icon of={Rocket} />
      {text}
    </a>
  ) : (
    <Action label={`${text} ${name}`} text={text} icon={Rocket} does={{ act: 'deploy', service: name }} />
  );
}

/** `children` show the command that is in progress, or the last one. */
export function DeployForm({
  name,
  children,
}: {
  readonly name: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  const open = useContext(OpenActionContext);
  const { edits, change } = useEditing({ value: name, epoch: 0 });
  const texts = { run: '', undo: '', once: '', test: '', ...(edits as Readonly<Record<string, string>>) };
  const [isSubmitted, setIsSubmitted] = useState(false);
  const [run, undo, once, test] = [texts.run.trim(), texts.undo.trim(), texts.once.trim(), texts.test.trim()];
  const hasRelease = run + undo + once + test !== '';
  const isMissing = (key: keyof typeof texts): boolean =>
    hasRelease && ['run', 'undo'].includes(key) && texts[key].trim() === '';
  const preview = (): void => {
    setIsSubmitted(true);
    if (fields.some(({ key }) => isMissing(key))) return;
    const release = { run, undo, ...(once !== '' && { once }), ...(test !== '' && { test }) };
    open?.({
      label: `Deploy ${name}`,
      draft: { act: 'deploy', service: name, ...(hasRelease && { release }) },
      onFulfilled: () => navigate(pathTo('resource', name)),
    });
  };
  return (
    <>
      <PageHeader title={`Deploy ${name}`} description="The commands run as root, on one node at a time." />
      {children}
      <form
        class="card editor"
        onSubmit={(event) => {
          event.preventDefault();
          preview();
        }}
      >
        {fields.map((option) => (
          <Field
            key={option.key}
            option={option}
            text={texts[option.key]}
            error={
              isSubmitted && isMissing(option.key)
                ? 'A release requires both an install and an undo command.'
                : undefined
            }
            onChange={(text) => change({ [option.key]: text })}
          />
        ))}
        <div class="actions">
          <button class="button primary" disabled={open === undefined}>
            Preview deploy
          </button>
        </div>
      </form>
    </>
  );
}
