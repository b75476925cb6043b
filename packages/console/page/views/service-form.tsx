/** Adds or changes a service. The fields are generated from the daemon's table of options. */
import { consoleRoutes, type OptionField, type ServiceForm } from '@systole/api/console';
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { ApiError } from '../api.ts';
import { OpenActionContext } from '../components/action.tsx';
import { PageHeader, Pending } from '../components/layout.tsx';
import { useConfigurationVersion, useQuery } from '../hooks.ts';
import { definitionOf, textsOf } from '../model/service-definition.ts';
import { navigate, pathTo, urlOf } from '../router.ts';
import { ConcurrentChange, useEditing } from './editing.tsx';
import { Field } from './option-field.tsx';

const nameField: OptionField = { key: 'name', kind: 'text', help: 'the name of the service' };

/** `name` is that of an existing service. */
export function ServiceEditor({ name }: { readonly name: string | undefined }): JSX.Element {
  const form = useQuery<ServiceForm>(urlOf(consoleRoutes.service, { name }), useConfigurationVersion());
  return (
    <>
      <PageHeader title={name === undefined ? 'Add a service' : `Change ${name}`} />
      <Pending query={form} />
      {form.data !== undefined && <Form form={form.data} />}
    </>
  );
}

function Form({ form: { options, service, epoch } }: { readonly form: ServiceForm }): JSX.Element {
  const open = useContext(OpenActionContext);
  const editing = useEditing({ value: service?.definition ?? {}, epoch });
  const [refusal, setRefusal] = useState<ApiError>();
  const texts = { ...textsOf(options, editing.base.value), ...editing.edits };
  const name = service?.name ?? texts[nameField.key]?.trim() ?? '';
  const definition = definitionOf(options, texts);
  const problems = (refusal?.details['problems'] ?? []) as readonly {
    readonly option?: string;
    readonly text?: string;
  }[];
  const isShown = ({ key, requires }: OptionField): boolean =>
    key in definition || (requires?.some((other) => other in definition) ?? true);
  const preview = (): void => {
    setRefusal(undefined);
    open?.({
      label: `${service === undefined ? 'Add' : 'Change'} ${name}`,
      draft: { act: 'define', service: name, definition, ...(service && editing.merging) },
      onRefused: setRefusal,
      onFulfilled: () => navigate(pathTo('resource', name)),
    });
  };
  return (
    <form
      class="card editor"
      onSubmit={(event) => {
        event.preventDefault();
        preview();
      }}
    >
      {[...(service === undefined ? [nameField] : []), ...options.filter(isShown)].map((option) => (
        <Field
          key={option.key}
          option={option}
          text={texts[option.key] ?? ''}
          error={problems.find((one) => one.option === option.key)?.text}
          onChange={(text) => editing.change({ [option.key]: text })}
        />
      ))}
      {(editing.isOutdated || refusal?.code === 'conflict') && <ConcurrentChange {...editing} />}
      <div class="actions">
        <button class="button primary" disabled={open === undefined || name === ''}>
          Preview changes
        </button>
      </div>
    </form>
  );
}
