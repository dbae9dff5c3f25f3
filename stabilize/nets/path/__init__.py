"""Networks that predict a stabilised camera path or warp fields."""
