interface SaveButtonProps {
  readonly isSaving: boolean;
  readonly disabled?: boolean;
  /** For a button outside of a form. */
  readonly onClick?: () => void;
}

export function SaveButton({ isSaving, disabled = isSaving, onClick }: SaveButtonProps) {
  return (
    <button type="submit" class="primary" disabled={disabled} onClick={onClick}>
      {isSaving ? 'Saving …' : 'Save'}
    </button>
  );
}
