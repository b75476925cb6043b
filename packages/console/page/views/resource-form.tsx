/** The parameters and operations of a resource as a form, made from its agent's own description. */
import type { AgentForm, ParameterField, PrimitiveValues } from '@systole/api/console';
import type { JSX } from 'preact';
import { useId, useState } from 'preact/hooks';
import { CheckedForm, useCheck } from './checked-form.tsx';
import { Sign, verbatim } from './common.tsx';

/** With more parameters, those that are neither needed nor set are folded away. */
const unfoldedMax = 6;

interface Properties {
  readonly label: string;
  readonly form: AgentForm;
  readonly before: PrimitiveValues;
  readonly linesOf: (values: PrimitiveValues) => readonly string[];
}

export function ResourceForm({ label, form, before, linesOf }: Properties): JSX.Element {
  const [values, setValues] = useState(before);
  const lines = linesOf(values);
  const { answer, problem } = useCheck(lines);
  const findings = answer?.findings ?? [];
  const [old, typed] = [new Map(before.parameters), new Map(values.parameters)];
  const fields = [
    ...form.parameters,
    ...[...old.keys()].filter((name) => !form.parameters.some((one) => one.name === name)).map(undescribed),
  ];
  const folded = fields.filter(({ name, isRequired }) => fields.length > unfoldedMax && !isRequired && !old.has(name));
  const draw = (field: ParameterField): JSX.Element => (
    <Parameter
      key={field.name}
      field={field}
      value={typed.get(field.name) ?? ''}
      fault={findings.find(({ parameter }) => parameter === field.name)?.text}
      onChange={(value) => setValues({ ...values, parameters: [...typed.set(field.name, value)] })}
    />
  );
  return (
    <CheckedForm
      label={label}
      lines={lines}
      problem={problem}
      findings={findings.filter(({ parameter }) => parameter === undefined)}
    >
      <p class="quiet">
        {before.agent}: {form.summary}
      </p>
      {fields.length > 0 && <h2>Parameters</h2>}
      {fields.filter((field) => !folded.includes(field)).map(draw)}
      {folded.length > 0 && (
        <details>
          <summary>{folded.length} more parameters</summary>
          {folded.map(draw)}
        </details>
      )}
      {values.operations.length > 0 && <h2>Operations</h2>}
      {values.operations.map((operation, place) => (
        <div key={place} class="choices">
          {(['interval', 'timeout'] as const)
            .filter((field) => field === 'timeout' || operation.name === 'monitor')
            .map((field) => (
              <label key={field}>
                {operation.name} {field}
                <input
                  {...verbatim}
                  class="short"
                  value={operation[field]}
                  onInput={({ currentTarget: { value } }) =>
                    setValues({
                      ...values,
                      operations: values.operations.with(place, { ...operation, [field]: value }),
                    })
                  }
                />
              </label>
            ))}
        </div>
      ))}
    </CheckedForm>
  );
}

const undescribed = (name: string): ParameterField => ({
  name,
  description: '',
  options: [],
  default: '',
  isRequired: false,
  isSecret: false,
});

interface Field {
  readonly field: ParameterField;
  readonly value: string;
  readonly fault: string | undefined;
  readonly onChange: (value: string) => void;
}

function Parameter({ field, value, fault, onChange }: Field): JSX.Element {
  const id = useId();
  const common = {
    id,
    value,
    'aria-describedby': `${id}-about`,
    'aria-invalid': fault !== undefined,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) => onChange(event.currentTarget.value),
  };
  return (
    <div class="field">
      <label for={id}>
        <strong>{field.name}</strong>
        {field.isRequired && ' (required)'}
      </label>
      {field.options.length > 0 ? (
        <select {...common}>
          {[...new Set(['', ...field.options, value])].map((option) => (
            <option key={option} value={option}>
              {option === '' ? `not set${field.default === '' ? '' : ` (${field.default})`}` : option}
            </option>
          ))}
        </select>
      ) : field.isSecret ? (
        <input {...common} type="password" autocomplete="new-password" />
      ) : (
        <input {...common} {...verbatim} placeholder={field.default} />
      )}
      <div id={`${id}-about`}>
        <p class="bad" aria-live="polite">
          {fault !== undefined && <Sign tone="bad" />} {fault}
        </p>
        <p class="quiet">{field.description}</p>
      </div>
    </div>
  );
}
