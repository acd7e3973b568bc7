package main

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// ordersService takes the place of the code that protoc generates for this service:
//
//	package shop;
//	service Orders { rpc List(google.protobuf.Empty) returns (google.protobuf.StringValue); }
var ordersService = grpc.ServiceDesc{
	ServiceName: "shop.Orders",
	Methods:     []grpc.MethodDesc{{MethodName: "List", Handler: handleList}},
}

func handleList(_ any, ctx context.Context, decode func(any) error, check grpc.UnaryServerInterceptor) (any, error) {
	request := new(emptypb.Empty)
	if err := decode(request); err != nil {
		return nil, err
	}

	list := func(ctx context.Context, _ any) (any, error) { return wrapperspb.String(listOrders(ctx)), nil }
	return check(ctx, request, &grpc.UnaryServerInfo{FullMethod: "/shop.Orders/List"}, list)
}
