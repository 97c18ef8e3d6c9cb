import type { PlanStep } from '@holdfast/client';
import { bytes, count, milliseconds } from '../parts/format.ts';
import { Icon } from '../parts/icon.tsx';
import { isExpensive, longestMs } from './plan-step.ts';

/** A plan as a tree. Rows flow from the leaves to the root. */
export function PlanTree({ plan }: { readonly plan: PlanStep }) {
  const longest = longestMs(plan);
  return (
    <ul class="plan" tabIndex={0} aria-label="Plan, from the result to what is read">
      <StepItem step={plan} longest={longest} />
    </ul>
  );
}

function StepItem({ step, longest }: { readonly step: PlanStep; readonly longest: number }) {
  const { step: name, detail, estimatedRows, actual, from = [] } = step;
  return (
    <li>
      <div class="step">
        <b>
          {isExpensive(step) && <Icon name="warning" label="reads every row" />} {name}
        </b>
        {detail !== undefined && <code>{detail}</code>}
        {estimatedRows !== undefined && <span>about {count(estimatedRows)} rows</span>}
        {actual !== undefined && (
          <>
            <span>
              gave {count(actual.given)}, read {count(actual.rows)} rows
              {actual.entries > 0 && ` and ${count(actual.entries)} entries`}, {bytes(actual.bytes)}
              {actual.skipped !== undefined &&
                actual.skipped > 0 &&
                `, skipped ${count(actual.skipped)} versions`}
            </span>
            {actual.ms !== undefined && (
              <span class="took">
                <i style={{ width: `${longest === 0 ? 0 : (actual.ms / longest) * 60}px` }} />
                {milliseconds(actual.ms)}
              </span>
            )}
          </>
        )}
      </div>
      {from.length > 0 && (
        <ul>
          {from.map((inner, i) => (
            <StepItem key={i} step={inner} longest={longest} />
          ))}
        </ul>
      )}
    </li>
  );
}
