// The modal dialog that confirms a change, and reports its progress or failure.
import { button } from './components.js';
import { h } from './dom.js';

export const field = (label, name, attributes) =>
  h('label', label, h('input', { name, autocomplete: 'off', ...attributes }));

// On confirmation, calls run(values, {report, isCanceled}) with the values of [fields]. The dialog
// closes when that returns. If it throws, the dialog shows the error, even if it was closed.
export function confirm({ title, text, fields, verb, dismiss = 'Cancel', run }) {
  const output = h('output');
  const submit = verb && h('button.button.primary', verb);
  const close = button(dismiss, () => dialog.close());
  const buttons = h('div.actions', close, submit);
  const form = h('form', h('h2', title), h('p', text), fields, output, buttons);
  const dialog = h('dialog', { 'aria-label': title }, form);

  function report(message, kind = 'faint') {
    output.replaceChildren(h(`span.${kind}`, message));
  }

  function open() {
    document.body.append(dialog);
    dialog.showModal();
  }

  dialog.onclose = () => dialog.remove();
  form.onsubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    try {
      const values = Object.fromEntries(new FormData(form));
      await run(values, { report, isCanceled: () => !dialog.open });
      dialog.close();
    } catch (error) {
      report(error.message, 'error');
      submit.disabled = false;
      if (!dialog.open) {
        open();
      }
    }
  };
  open();
}
