package sqldb

import "context"

// KeepValuesOf gives every statement the values of opening, but not its deadline or its cancellation. The hooks of an
// application's pool may need such a value, as a tenant or a role, also in our background work. opening may be nil.
// Call KeepValuesOf before the first statement.
func (p *Pool) KeepValuesOf(opening context.Context) {
	if opening != nil {
		p.opening = context.WithoutCancel(opening)
	}
}

// withValues returns the context that the driver gets for a call with ctx.
func (p *Pool) withValues(ctx context.Context) context.Context {
	if p.opening == nil {
		return ctx
	}
	return statementContext{Context: ctx, opening: p.opening}
}

// statementContext ends with the caller's context. The values of opening override the caller's, because there is one
// list for all tenants, and one statement may serve several requests.
type statementContext struct {
	context.Context
	opening context.Context
}

func (c statementContext) Value(key any) any {
	if value := c.opening.Value(key); value != nil {
		return value
	}
	return c.Context.Value(key)
}
