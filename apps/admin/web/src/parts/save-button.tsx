interface SaveButtonProps {
  readonly isSaving: boolean;
  /** Default: `Save`. */
  readonly label?: string;
  readonly disabled?: boolean;
  /** For a button outside of a form. */
  readonly onClick?: () => void;
}

export function SaveButton({ isSaving, label = 'Save', disabled = isSaving, onClick }: SaveButtonProps) {
  return (
    <button type="submit" class="primary" disabled={disabled} onClick={onClick}>
      {isSaving ? 'Saving …' : label}
    </button>
  );
}
