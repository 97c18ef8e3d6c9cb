/** The conventions of other migration tools. Each is understood or refused, because to SQL their directives are mere comments. */
import { badRequest } from '@holdfast/wire';

/** The up markers of dbmate, goose, sql-migrate and Play. All patterns are matched against the text of a comment. */
const UP =
  /^(?:migrate:\s*up(?:\s+transaction:false)?|\+\s*goose\s+up|\+\s*migrate\s+up(?:\s+notransaction)?|!ups)$/i;
/**
 * The up markers of node-pg-migrate and the npm package sqlite. They could be prose, so they count only before the first statement
 * of a file that has no other convention, and their down section lasts to the end of the file.
 */
const PLAIN_UP = /^up(?:\s+migration)?:?$/i;
/** The down markers of those tools, and of tern and MyBatis, which have no up marker. Nobody writes one of these as prose. */
const DOWN =
  /^(?:(?:migrate:\s*|\+\s*(?:goose|migrate)\s+)down\b|!downs$|create above \/ drop below|\/\/\s*@undo\b)/i;
/** After a statement, a comment with one of these words may head a section that undoes it. */
const DOWN_WORD =
  /(?<![a-z])(?:(?:migrate)?down(?:s|grad\w*|migration)?|undo(?:es|ne|ing)?|rever[ts]\w*|roll(?:s|ed|ing)?\s?backs?|back(?:wards?|out)|teardown)(?![a-z])/i;
/** A comment that is too short for a sentence. */
const TITLE = /^(?:\+\w+ )?\S+(?: migrations?:?)?$/i;
const UP_WORD = /\bup\b/i;
const MAY_END_SECTION =
  'this comment may end a down section: write "-- migrate:down" and "-- migrate:up" if it does, and otherwise reword it';
/** The comments that Drizzle and Prisma write between statements. */
const GENERATED = /^(?:> statement-breakpoint|(?:Create|Drop|Alter)(?:Index|Table))$/;
/** Directives that ask for what happens anyway. */
const WITHOUT_EFFECT =
  /^(?:\+\s*(?:goose|migrate)\s+(?:statement(?:begin|end)|no transaction|envsub off)$|atlas:(?:nolint|txmode none))/i;
/** All other directives of those tools, and those of Liquibase, Atlas, yoyo and graphile-migrate. */
const UNSUPPORTED =
  /^(?:migrate:\S|\+\s*(?:goose|migrate)\b|liquibase formatted|changeset\s+\S+:\S|atlas:\S|depends:\s*\S|!\s*(?:include\b|previous:))/i;

/** A comment, a string, a quoted name, or any other character of a statement. */
const PIECE = /--([^\r\n]*)|\/\*([\s\S]*?)\*\/|'[^']*'|"[^"]*"|\S/g;
/** A section that is not applied can have the SQL of any dialect, so only its lines are examined. */
const COMMENT_LINE = /^[ \t]*--([^\r\n]*)/gm;
/** Only so many characters of a comment are compared. */
const MARKER_CHARS_MAX = 200;

const DOWN_FILE = /([._-])(?:down|undo|rollback)\.sql$/i;
/** Schemas, notes, and the backups of editors. */
const OTHER_FILE = /(?:\.(?:json|md|txt|bak|orig)|~)$/i;

/**
 * The files of a directory that are to be applied, without those that undo another one.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` for an entry that looks like a migration and cannot be applied
 */
export function selectUpFiles(names: readonly string[]): readonly string[] {
  const isSql = (name: string): boolean => /\.sql$/i.test(name);
  const foreign = names.find((name) => /^v?\d/i.test(name) && !isSql(name) && !OTHER_FILE.test(name));
  if (foreign !== undefined)
    throw badRequest(
      `${foreign} looks like a migration, but scripts and directories cannot be applied: convert it to a file such as 0001_create_users.sql, or move it away`,
    );
  const files = names.filter(isSql);
  const toStem = (name: string): string => name.replace(/(?:[._-](?:up|down|undo|rollback))?\.sql$/i, '');
  const descriptions = files.map((file) => file.replace(/^\d+/, ''));
  const hasPairs = descriptions.some(
    (one) => /[._-]up\.sql$/i.test(one) && descriptions.includes(`${one.slice(0, -'up.sql'.length)}down.sql`),
  );
  return files.filter((file) => {
    const separator = DOWN_FILE.exec(file)?.[1];
    if (separator === undefined) return true;
    if (files.some((other) => !DOWN_FILE.test(other) && toStem(other) === toStem(file))) return false;
    // A name such as 0007_scale_down.sql only describes its migration, unless other files come in pairs.
    if (separator !== '.' && !hasPairs) return true;
    throw badRequest(
      `${file} undoes a migration whose file is missing: add ${toStem(file)}.up.sql, or remove it`,
    );
  });
}

/** The part of a file that is to be applied. */
export interface UpSections {
  /** Has the same lines as the file. */
  readonly source: string;
  /**
   * A comment could mark a down section: it has a word such as "undo", or it stands between two statements, and neither the name of
   * the file nor a known directive says which of them are to be applied.
   */
  readonly isAmbiguous: boolean;
}

/**
 * Replaces the sections that undo a migration with their line breaks.
 *
 * @throws HoldfastError `HF_BAD_REQUEST` with the line of a directive that is not supported or is ambiguous
 */
export function removeDownSections(file: string, source: string): UpSections {
  const refuse = (at: number, reason: string): Error =>
    badRequest(`${file}:${source.slice(0, at).split('\n').length}: ${reason}`);
  let [kept, keptUntil] = ['', 0];
  let plainUp: string | undefined;
  let headingAt: number | undefined;
  let hasStatement = false;
  let isInStatement = false;
  /** A comment has followed the end of a statement. */
  let hasGap = false;
  let hasHeading = false;
  let hasInnerDownWord = false;
  let isInUpSection = false;
  let isDeclared = /\.up\.sql$/i.test(file);
  /** An up section can be empty, and have the marker of an unknown tool. */
  let mentionsUp = false;
  let mentionsDown = false;
  const pieces = new RegExp(PIECE);
  for (let piece; (piece = pieces.exec(source)) !== null;) {
    const comment = piece.at(1) ?? piece.at(2);
    if (comment === undefined) {
      if (headingAt !== undefined)
        throw refuse(
          headingAt,
          'the statements after this comment may undo the migration: write "-- migrate:down" if they do, and otherwise reword it',
        );
      hasStatement = true;
      hasHeading ||= hasGap;
      isInStatement = piece[0] !== ';';
      continue;
    }
    const marker = toMarker(comment);
    hasGap ||= hasStatement && !isInStatement && !GENERATED.test(marker);
    // A remark at the end of a line, as in `SET status = 0 -- down`, is no heading.
    const isRemark = (): boolean =>
      /^\w+$/.test(marker) &&
      source.slice(source.lastIndexOf('\n', piece.index) + 1, piece.index).trim() !== '';
    if (UP.test(marker) || (!isDeclared && PLAIN_UP.test(marker) && !isRemark())) {
      if (hasStatement && (isInUpSection || !isDeclared))
        throw refuse(piece.index, 'statements come before this marker: move them below it');
      isInUpSection = true;
      [plainUp, headingAt] = [UP.test(marker) ? undefined : marker, undefined];
      // A plain `Up` can be paired with any heading, so it counts only together with its `Down`.
      isDeclared ||= piece.at(1) !== undefined && plainUp === undefined;
    } else if (DOWN.test(marker) || (isCounterpart(marker, plainUp) && !isRemark())) {
      if (piece.at(2) !== undefined || (!DOWN.test(marker) && followsProse(source, piece.index))) {
        // The marker may have been commented out together with its section, or be the end of a sentence.
        headingAt = piece.index;
        continue;
      }
      const end = findUpMarker(source, pieces.lastIndex, !DOWN.test(marker), refuse);
      kept += `${source.slice(keptUntil, piece.index)};${source.slice(piece.index, end).replaceAll(/[^\n]/g, '')}`;
      pieces.lastIndex = keptUntil = end;
      [isDeclared, isInUpSection] = [true, false];
    } else if (DOWN_WORD.test(marker) && (hasStatement || mentionsUp || TITLE.test(marker))) {
      // Under a declaration, a sentence is probably prose, so its statements decide.
      if (isRemark() || (isDeclared && !TITLE.test(marker) && marker.search(DOWN_WORD) > 0))
        hasInnerDownWord ||= hasStatement;
      else headingAt = piece.index;
    } else if (hasStatement && mentionsDown && !isDeclared && UP_WORD.test(marker) && !isRemark()) {
      throw refuse(piece.index, MAY_END_SECTION);
    } else if (UNSUPPORTED.test(marker) && !WITHOUT_EFFECT.test(marker)) {
      throw refuse(
        piece.index,
        `"${marker}" is a directive of another tool that is not supported: remove it`,
      );
    }
    mentionsUp ||= UP_WORD.test(marker);
    mentionsDown ||= DOWN_WORD.test(marker);
  }
  return {
    source: kept + source.slice(keptUntil),
    isAmbiguous: hasInnerDownWord || (hasHeading && !isDeclared),
  };
}

/**
 * The position of the next line with a marker of {@link UP}, or the end.
 *
 * @param isPlain the down section has begun with plain words
 */
function findUpMarker(
  source: string,
  from: number,
  isPlain: boolean,
  refuse: (at: number, reason: string) => Error,
): number {
  for (const line of source.slice(from).matchAll(COMMENT_LINE)) {
    const [marker, at] = [toMarker(line[1]), from + line.index];
    if (DOWN.test(marker) || (isPlain && UP.test(marker)))
      throw refuse(
        at,
        'an earlier comment has begun a down section already: keep one marker, and reword the other',
      );
    if (UP.test(marker)) return at;
    if (/^(?:goose |migrate )?up\b/i.test(marker)) throw refuse(at, MAY_END_SECTION);
  }
  return source.length;
}

/** Plain words such as `Down` are a marker only in a file that has the same words with `Up`. */
function isCounterpart(marker: string, up: string | undefined): boolean {
  return marker.toLowerCase() === up?.toLowerCase().replace(/^up/, 'down');
}

/** Whether the line before this position is a comment with words, other than a marker of {@link PLAIN_UP}. */
function followsProse(source: string, at: number): boolean {
  const line =
    source
      .slice(Math.max(0, at - MARKER_CHARS_MAX), at)
      .split('\n')
      .at(-2) ?? '';
  return /^\s*--.*\w/.test(line) && !PLAIN_UP.test(toMarker(line));
}

function toMarker(comment: string): string {
  return comment.slice(0, MARKER_CHARS_MAX).replaceAll(/^[\s=*#-]+|[\s=*#-]+$/g, '');
}
