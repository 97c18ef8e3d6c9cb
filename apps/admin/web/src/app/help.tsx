import { useEffect, useRef } from 'preact/hooks';
import { helpIsOpen, SHORTCUTS } from './keyboard.ts';

export function HelpLayer() {
  const dialog = useRef<HTMLDialogElement>(null);
  const { value: isOpen } = helpIsOpen;
  useEffect(() => {
    if (isOpen) dialog.current?.showModal();
    else dialog.current?.close();
  }, [isOpen]);
  const close = (): void => {
    helpIsOpen.value = false;
  };
  return (
    <dialog ref={dialog} aria-labelledby="help" onClose={close}>
      <h2 id="help">Keyboard shortcuts</h2>
      <table class="keys">
        <tbody>
          {SHORTCUTS.map(([keys, effect]) => (
            <tr key={keys}>
              <th scope="row">
                <kbd>{keys}</kbd>
              </th>
              <td>{effect}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <p class="quiet-text">
        Drag over a chart to look at a part of the time. Labels with a dotted line explain themselves.
      </p>
      <div class="buttons">
        <button type="button" onClick={close}>
          Close
        </button>
      </div>
    </dialog>
  );
}
