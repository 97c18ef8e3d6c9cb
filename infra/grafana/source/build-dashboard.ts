import {
  type Dashboard,
  DashboardBuilder,
  DashboardCursorSync,
  DashboardLinkBuilder,
  DashboardLinkType,
  DatasourceVariableBuilder,
  QueryVariableBuilder,
  RowBuilder,
  VariableRefresh,
} from '@grafana/grafana-foundation-sdk/dashboard';
import { DataqueryBuilder } from '@grafana/grafana-foundation-sdk/prometheus';
import { PanelBuilder as NumberBuilder } from '@grafana/grafana-foundation-sdk/stat';
import { PanelBuilder as ChartBuilder } from '@grafana/grafana-foundation-sdk/timeseries';
import { CLUSTER, type DashboardText, type PanelText } from './dashboard-text.ts';

const DATA_SOURCE = { type: 'prometheus', uid: '${datasource}' };
const TAG = 'holdfast';
/** The metric whose labels name the clusters. */
const CLUSTER_METRIC = 'holdfast_node_ready';

/** A dashboard in the classic format, which Grafana 11 to 13 load. */
export function buildDashboard({ name, title, description, filter, rows }: DashboardText): Dashboard {
  const dashboard = new DashboardBuilder(`Holdfast / ${title}`)
    .uid(`holdfast-${name}`)
    .description(description)
    .tags([TAG])
    .refresh('30s')
    .time({ from: 'now-1h', to: 'now' })
    .timezone('browser')
    .tooltip(DashboardCursorSync.Crosshair)
    .link(
      new DashboardLinkBuilder('Holdfast')
        .type(DashboardLinkType.Dashboards)
        .tags([TAG])
        .asDropdown(true)
        .includeVars(true)
        .keepTime(true),
    )
    .withVariable(new DatasourceVariableBuilder('datasource').label('Data source').type('prometheus'))
    .withVariable(labelVariable('cluster', `label_values(${CLUSTER_METRIC}, cluster)`));
  if (filter !== undefined) {
    const { label, metric } = filter;
    dashboard.withVariable(labelVariable(label, `label_values(${metric}{${CLUSTER}}, ${label})`));
  }
  for (const row of rows) {
    dashboard.withRow(new RowBuilder(row.title));
    for (const panel of row.panels)
      dashboard.withPanel(panel.isNumber === true ? number(panel) : chart(panel));
  }
  return dashboard.build();
}

/** All values by default; a missing label matches too. */
function labelVariable(label: string, query: string): QueryVariableBuilder {
  return new QueryVariableBuilder(label)
    .datasource(DATA_SOURCE)
    .query(query)
    .refresh(VariableRefresh.OnTimeRangeChanged)
    .multi(true)
    .includeAll(true)
    .allValue('.*')
    .current({ selected: true, text: ['All'], value: ['$__all'] });
}

function number({ title, description, unit, queries, noValue = 'No data' }: PanelText): NumberBuilder {
  return new NumberBuilder()
    .noValue(noValue)
    .title(title)
    .description(description)
    .datasource(DATA_SOURCE)
    .unit(unit)
    .span(6)
    .height(4)
    .targets(queries.map(buildQuery));
}

function chart({ title, description, unit, queries }: PanelText): ChartBuilder {
  return new ChartBuilder()
    .title(title)
    .description(description)
    .datasource(DATA_SOURCE)
    .unit(unit)
    .min(0)
    .fillOpacity(10)
    .span(12)
    .height(8)
    .targets(queries.map(buildQuery));
}

function buildQuery({ expr, legend }: PanelText['queries'][number], i: number): DataqueryBuilder {
  return new DataqueryBuilder()
    .refId(String.fromCharCode(65 + i))
    .expr(expr)
    .legendFormat(legend);
}
