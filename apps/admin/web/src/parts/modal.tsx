import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { isLockedOut } from '../api/rights.ts';
import { mayDiscardDrafts, useDraft } from './drafts.ts';

interface ModalProps {
  readonly title: string;
  /** Called for the Escape key. */
  readonly onClose: () => void;
  /** It has input that would be lost. */
  readonly isUnsaved?: boolean;
  /** It stays open while the key is rejected. Other dialogs return after the next sign-in. */
  readonly outlastsSignIn?: boolean;
  readonly isWide?: boolean;
  /** What it edits. It opens there if the window has room for that. */
  readonly anchor?: DOMRect;
  readonly children: ComponentChildren;
}

/** A modal dialog that is open for as long as it is rendered. */
export function Modal({
  title,
  onClose,
  isUnsaved = false,
  outlastsSignIn = false,
  isWide = false,
  anchor,
  children,
}: ModalProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useDraft(isUnsaved);
  // An open dialog would make the form for the sign-in inert.
  const isSuspended = isLockedOut.value && !outlastsSignIn;
  useLayoutEffect(() => {
    const { current } = dialog;
    if (!isSuspended) current?.showModal();
    // Closing returns the focus to the button that has opened the dialog.
    return () => current?.close();
  }, [isSuspended]);
  return (
    <dialog
      ref={dialog}
      class={anchor === undefined ? (isWide ? 'wide' : undefined) : 'anchored'}
      style={anchor && { '--left': `${anchor.left}px`, '--top': `${anchor.bottom}px` }}
      aria-labelledby={id}
      onClose={({ currentTarget }) => {
        if (isSuspended || currentTarget.open) return;
        // Browsers do not always let a page prevent the closing, so the dialog opens again.
        if (isUnsaved && currentTarget.isConnected && !mayDiscardDrafts()) currentTarget.showModal();
        else onClose();
      }}
    >
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}
