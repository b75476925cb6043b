/** Adds or changes a service. The fields are generated from the daemon's table of options. */
import { consoleRoutes, formSections, type OptionField, type ServiceForm } from '@systole/api/console';
import type { JSX } from 'preact';
import { useContext, useState } from 'preact/hooks';
import type { ApiError } from '../api.ts';
import { OpenActionContext } from '../components/action.tsx';
import { PageHeader, Pending } from '../components/layout.tsx';
import { useConfigurationVersion, useQuery } from '../hooks.ts';
import { definitionOf, textsOf } from '../model/service-definition.ts';
import {
  applyingOptions,
  dataChoiceOf,
  dataKeys,
  fieldErrors,
  fitsKind,
  inConsoleTerms,
  kindOf,
  type ServiceKind,
  serviceKinds,
} from '../model/service-form.ts';
import { navigate, pathTo, urlOf } from '../router.ts';
import { ConcurrentChange, useEditing } from './editing.tsx';
import { Field, type Offered } from './option-field.tsx';

const nameField: OptionField = {
  key: 'name',
  kind: 'text',
  label: 'Name',
  example: 'shop',
  help: 'start with a letter, and use letters, digits, dots and hyphens',
};
const kindField: OptionField = {
  key: ' kind',
  kind: 'text',
  label: 'Kind of service',
  help: 'this decides which fields follow',
};
const kindChoices: Offered = Object.entries(serviceKinds).map(([key, { label }]) => [key, label]);
const dataField: OptionField = {
  key: ' data',
  kind: 'text',
  label: 'Where its data is',
  help: 'required, unless it runs on every node. A failover must not leave data behind',
};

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
  const before = textsOf(options, editing.base.value);
  const typed = { ...before, ...editing.edits };
  const name = service?.name ?? typed[nameField.key]?.trim() ?? '';
  const kind = (typed[kindField.key] as ServiceKind | undefined) ?? kindOf(before);
  const data = typed[dataField.key] ?? dataChoiceOf(before);
  const isDeclaration = ({ key, kind: type }: OptionField): boolean => dataKeys.includes(key) && type === 'flag';
  const texts = { ...typed, ...(data !== '' && data !== 'data' && { [data]: 'true' }) };
  const choices = { kind, data, texts };
  const applying = applyingOptions(options, choices);
  // A value that the service has is never dropped unseen.
  const isKept = ({ key }: OptionField): boolean =>
    key in before && (!dataKeys.includes(key) || data === dataChoiceOf(before));
  const shown = options.filter((one) => applying.includes(one) || isKept(one));
  const definition = definitionOf(shown, texts);
  const errors = fieldErrors(refusal);
  const dataChoices = options.filter((one) => dataKeys.includes(one.key) && fitsKind(one, choices));
  const field = (option: OptionField, text = texts[option.key] ?? '', offered?: Offered): JSX.Element => {
    const error = errors.get(option === dataField ? 'no-data' : option.key);
    return (
      <Field
        key={option.key}
        option={{ ...option, help: inConsoleTerms(option.help, options) }}
        text={text}
        offered={offered}
        error={error && inConsoleTerms(error, options)}
        onChange={(value) => editing.change({ [option.key]: value })}
      />
    );
  };
  const dataLabel = ({ key, label }: OptionField) =>
    [key, key === 'data' ? 'Replicated between two nodes' : label] as const;
  const preview = (): void => {
    setRefusal(undefined);
    open?.({
      label: `${service === undefined ? 'Add' : 'Change'} ${name}`,
      draft: { act: 'define', service: name, definition, ...(service && editing.merging) },
      options,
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
      {service === undefined && field(nameField)}
      {before['database'] === undefined && field(kindField, kind, kindChoices)}
      {formSections.map((section) => {
        const own = shown.filter((one) => one.section === section && !isDeclaration(one));
        const hasChoice = section === 'Data' && dataChoices.length > 0;
        const fields = [
          ...(hasChoice ? [field(dataField, data, [['', 'Choose…'], ...dataChoices.map(dataLabel)])] : []),
          ...own.map((one) => field(one)),
        ];
        if (fields.length === 0) return null;
        return section === 'Advanced' ? (
          <details key={section} open={own.some(({ key }) => key in before || errors.has(key))}>
            <summary>Advanced options</summary>
            <div class="stack">{fields}</div>
          </details>
        ) : (
          <fieldset key={section} class="form-section">
            <legend>{section}</legend>
            {fields}
          </fieldset>
        );
      })}
      {(editing.isOutdated || refusal?.code === 'conflict') && <ConcurrentChange {...editing} />}
      <div class="actions">
        <button class="button primary" disabled={open === undefined || name === ''}>
          Preview changes
        </button>
      </div>
    </form>
  );
}
