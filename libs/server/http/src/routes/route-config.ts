import { RouteConfig } from '@nestjs/platform-fastify';
import { FASTIFY_ROUTE_CONFIG_METADATA } from '@nestjs/platform-fastify/constants';
import type { FastifyContextConfig, FastifyInstance, RouteOptions as FastifyRouteOptions } from 'fastify';

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Set by {@link RouteOptions}. */
    readonly options?: ControllerRouteOptions;
  }
}

export interface ControllerRouteOptions extends Pick<
  FastifyRouteOptions,
  'bodyLimit' | 'errorHandler' | 'exposeHeadRoute' | 'onSend'
> {
  /** The route also matches its path with a trailing slash, which NestJS removes from every declared path. */
  readonly allowTrailingSlash?: boolean;
}

/** What the decorators of a controller method have declared. Fastify hooks see the same object as `config`. */
export function getRouteConfig(handler: object): FastifyContextConfig {
  return (
    (Reflect.getMetadata(FASTIFY_ROUTE_CONFIG_METADATA, handler) as FastifyContextConfig | undefined) ?? {}
  );
}

/** Adds to the `config` of a route. `@RouteConfig()` of NestJS would replace what other decorators have declared. */
export function extendRouteConfig(handler: object, config: FastifyContextConfig): void {
  RouteConfig({ ...getRouteConfig(handler), ...config })(handler as () => void);
}

/** Sets options of Fastify for which NestJS has no decorator. They take effect with {@link applyRouteOptions}. */
export function RouteOptions(options: ControllerRouteOptions): MethodDecorator {
  return (_target, _name, { value }) => {
    const handler = value as object;
    extendRouteConfig(handler, { options: { ...getRouteConfig(handler).options, ...options } });
  };
}

/**
 * Applies {@link RouteOptions} to the routes of controllers. This wraps `route()`, through which NestJS registers them,
 * because Fastify reads `exposeHeadRoute` before it calls any `onRoute` hook.
 */
export function applyRouteOptions(fastify: FastifyInstance): void {
  const register = Reflect.get(fastify, 'route') as (
    this: FastifyInstance,
    route: FastifyRouteOptions,
  ) => void;
  function route(this: FastifyInstance, declared: FastifyRouteOptions): FastifyInstance {
    const { allowTrailingSlash = false, ...options } = declared.config?.options ?? {};
    register.call(this, { ...declared, ...options });
    if (allowTrailingSlash) register.call(this, { ...declared, ...options, url: `${declared.url}/` });
    return this;
  }
  Object.assign(fastify, { route });
}
