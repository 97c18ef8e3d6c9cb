import type { SpanExport, SpanExportOptions } from './span-export.ts';

/**
 * Opens the export of spans if `OTEL_EXPORTER_OTLP_ENDPOINT` or `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` names a collector.
 * Without one, the libraries of OpenTelemetry are not loaded.
 *
 * @throws Error when it is not an HTTP address
 */
export async function openSpanExport(options: SpanExportOptions): Promise<SpanExport | undefined> {
  const { environment } = options;
  const endpoint =
    environment['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT'] || environment['OTEL_EXPORTER_OTLP_ENDPOINT'];
  const isOff = environment['OTEL_SDK_DISABLED'] === 'true' || environment['OTEL_TRACES_EXPORTER'] === 'none';
  if (!endpoint || isOff) return undefined;
  // The exporter would only complain about a protocol, and not before the first trace.
  if (!/^https?:\/\/./.test(endpoint)) {
    throw new Error(`OTEL_EXPORTER_OTLP_ENDPOINT: ${endpoint} does not begin with http:// or https://`);
  }
  const { SpanExport } = await import('./span-export.ts');
  return new SpanExport(options);
}
